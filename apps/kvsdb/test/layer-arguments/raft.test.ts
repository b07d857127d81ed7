import { readdir } from "node:fs/promises";
import { createNodeEnvironment } from "@kvs/node";
import { MemorySnapshotStore, encodeConfiguration } from "@kvs/raft/internal";
import { expect, test, vi } from "vitest";
import {
  DiskSnapshotStore,
  InProcessHub,
  MemoryLogStore,
  MultiRaft,
  NetworkTransport,
  WalLogStore,
  gatherSnapshot,
  openReplica,
  packPayloads,
  payloadAt,
} from "../../src/raft.ts";
import {
  NOT_BOOLEANS,
  NOT_BYTES,
  NOT_COUNTS,
  NOT_FUNCTIONS,
  NOT_IDS,
  NOT_OPTIONS,
  NOT_PATHS,
  type Row,
  expectEveryMethodTried,
  expectRefused,
  newFolder,
  value,
} from "./driver.ts";

const NOT_NUMBERS = ["1", Number.NaN, null];
const NOT_SYNCHRONOUS = [...NOT_FUNCTIONS, async () => false];
const OPTION_NAME = "the name of an option";
const machine = { apply() {}, snapshot: () => [value], restore() {} };
const environment = createNodeEnvironment();

/** Opens the only member of a group, and waits until it leads. */
async function openLeader(changed: object = {}): ReturnType<typeof openReplica> {
  const settings = {
    heartbeatTicks: 1,
    electionTicksMin: 2,
    electionTicksMax: 3,
    diskStallTicks: 6000,
  };
  const options = { self: 1, members: [1], machine, network: new InProcessHub(), settings };
  const replica = await openReplica(await newFolder(), { ...options, ...changed });
  await vi.waitUntil(() => replica.node.role === "leader", 60_000);
  return replica;
}

test("openReplica refuses wrong options before it creates anything", async () => {
  const path = await newFolder();
  const options = { self: 1, members: [1], machine, network: new InProcessHub() };
  const open = (changed: object) => openReplica(path, { ...options, ...changed });
  const network = { cluster: 1, host: "127.0.0.1", port: 0, addressOf: () => undefined };
  const listen = (changed: object) => open({ network: { ...network, ...changed } });

  await expectRefused([
    ["path", NOT_PATHS, (x) => openReplica(x, options)],
    ["options", [undefined, 1], (x) => openReplica(path, x)],
    ["self", NOT_IDS, (self) => open({ self })],
    ["members", [undefined, "1,2", 3], (members) => open({ members })],
    ["each member", NOT_IDS, (x) => open({ members: [1, x] })],
    [
      "machine.apply",
      [undefined, 1, function* () {}],
      (apply) => open({ machine: { ...machine, apply } }),
    ],
    ["machine.restore", NOT_FUNCTIONS, (restore) => open({ machine: { ...machine, restore } })],
    [
      "machine.durablePoint",
      NOT_SYNCHRONOUS,
      (x) => open({ machine: { ...machine, durablePoint: x } }),
    ],
    [OPTION_NAME, ["stateMachine", "machin"], (x) => open({ machine: undefined, [x]: machine })],
    [OPTION_NAME, ["keepEntries", "setting"], (x) => open({ [x]: 1 })],
    ["checksOwnState", NOT_BOOLEANS, (checksOwnState) => open({ checksOwnState })],
    ["snapshotEntries", [...NOT_NUMBERS, -1], (snapshotEntries) => open({ snapshotEntries })],
    ["keptEntries", [...NOT_NUMBERS, -1], (keptEntries) => open({ keptEntries })],
    ["snapshotBytes", [...NOT_NUMBERS, "64MB"], (snapshotBytes) => open({ snapshotBytes })],
    ["proposalTimeoutTicks", NOT_NUMBERS, (x) => open({ proposalTimeoutTicks: x })],
    ["truncationLimit", [...NOT_SYNCHRONOUS, 5], (truncationLimit) => open({ truncationLimit })],
    ["shouldPromote", [...NOT_SYNCHRONOUS, true], (shouldPromote) => open({ shouldPromote })],
    ["onFailure", NOT_FUNCTIONS, (onFailure) => open({ onFailure })],
    ["settings", NOT_OPTIONS, (settings) => open({ settings })],
    ["settings.preVote", NOT_BOOLEANS, (preVote) => open({ settings: { preVote } })],
    ["settings.cacheMaxBytes", NOT_NUMBERS, (x) => open({ settings: { cacheMaxBytes: x } })],
    [OPTION_NAME, ["prevote", "electionTicks"], (x) => open({ settings: { [x]: 1 } })],
    ["network", [undefined, "localhost"], (x) => open({ network: x })],
    ["network.cluster", NOT_COUNTS, (cluster) => listen({ cluster })],
    ["network.addressOf", NOT_SYNCHRONOUS, (addressOf) => listen({ addressOf })],
    ["network.isPeer", NOT_SYNCHRONOUS, (isPeer) => listen({ isPeer })],
    ["network.silenceMs", [...NOT_NUMBERS, 0], (silenceMs) => listen({ silenceMs })],
    [OPTION_NAME, ["tls", "serverTLS"], (x) => listen({ [x]: {} })],
  ]);

  expect(await readdir(path)).toEqual([]);
});

test("a replica refuses wrong arguments, and keeps committing", async () => {
  await using replica = await openLeader();
  const { node } = replica;
  await node.propose(value);
  const index = await node.changeMembership([{ type: "add-learner", node: 2 }]);
  const remove = [{ type: "remove", node: 2 }] as const;
  const rows: Row[] = [
    ["payload", [...NOT_BYTES, undefined], (x) => node.propose(x)],
    ["payload", NOT_BYTES, (x) => node.submit(x)],
    [
      "payload",
      NOT_BYTES,
      (x) =>
        new Promise((resolve, reject) => {
          node.submitFor(x, { resolve, reject });
        }),
    ],
    ["submitter", [undefined, () => undefined, { resolve() {} }], (x) => node.submitFor(value, x)],
    ["payload", NOT_BYTES, (x) => node.proposeBatch([value, x])],
    ["payloads", [value, "ab", undefined], (x) => node.proposeBatch(x)],
    ["operations", [undefined, remove[0]], (x) => node.changeMembership(x)],
    ["each operation", [null, 2], (x) => node.changeMembership([x])],
    ["type", ["addVoter", undefined], (type) => node.changeMembership([{ type, node: 2 }])],
    ["node", NOT_IDS, (x) => node.changeMembership([{ type: "add-learner", node: x }])],
    ["options", NOT_OPTIONS, (x) => node.changeMembership(remove, x)],
    ["allowLagging", NOT_BOOLEANS, (x) => node.changeMembership(remove, { allowLagging: x })],
    ["to", [...NOT_COUNTS, undefined], (x) => node.transferLeadership(x)],
    ["isWithdrawn", [...NOT_BOOLEANS, undefined], (x) => node.setWithdrawn(x)],
    ["formats", [undefined, 2], (x) => node.tellFormats(x)],
    ["formats.current", NOT_COUNTS, (current) => node.tellFormats({ newest: 2, current })],
    ["upTo", NOT_NUMBERS, (x) => node.shortenLog(x)],
  ];

  await expectRefused(rows);

  expect(await node.propose(value)).toBe(index + 1);
  expectEveryMethodTried({ node }, rows, {
    withoutArguments: [
      "readIndex",
      "snapshot",
      "stats",
      "describe",
      "close",
      "hibernate",
      "saveCommitIndex",
      "turn",
      "wake",
      "makeSnapshot",
    ],
    acceptingAnything: ["fail"],
    internal: ["received", "tick", "stalled", "peerLost", "broke", "durable"],
  });
});

test.for([Number.NaN, "3", Promise.resolve(3)].map((limit) => ({ limit })))(
  "a replica stops with BAD_ARGUMENT if truncationLimit returns $limit",
  async ({ limit }) => {
    await using replica = await openLeader({ truncationLimit: () => limit });
    const { node } = replica;
    await node.proposeBatch([value, value, value]);
    await node.readIndex();

    await node.snapshot().catch(() => undefined);

    expect(node.failure).toMatchObject({
      code: "BAD_ARGUMENT",
      message: expect.stringContaining("the result of truncationLimit() must be"),
    });
    expect(node.core.state.log.baseIndex).toBe(0);
  },
);

test("a fractional truncationLimit cuts the log at the entry before it", async () => {
  await using replica = await openLeader({ truncationLimit: () => 2.5 });
  const { node } = replica;
  await node.proposeBatch([value, value, value]);
  await node.readIndex();

  await node.snapshot();

  await node.propose(value);
  expect(node.core.state.log.baseIndex).toBe(2);
});

test("a replica does not start from a point that apply cannot have been given", async () => {
  const points = [7, { index: "1", term: 1 }, { index: 3, term: 0 }, Promise.resolve()];

  await expectRefused([
    [
      "the result of durablePoint()",
      points,
      (x) => openLeader({ machine: { ...machine, durablePoint: () => x } }),
    ],
  ]);
});

test("MultiRaft and NetworkTransport refuse wrong options", async () => {
  const transport = new InProcessHub().transport(environment, 1);
  await using raft = new MultiRaft(environment, { self: 1, transport });
  const log = new MemoryLogStore({ incoming: [1] });
  const group = { group: 1, log, machine, snapshots: new MemorySnapshotStore() };
  await raft.open(group);
  const host = (changed: object) => new MultiRaft(environment, { self: 1, transport, ...changed });
  const peers = { self: 1, cluster: 1, addressOf: () => undefined };
  const connect = (changed: object) => new NetworkTransport(environment, { ...peers, ...changed });

  await expectRefused([
    ["self", NOT_IDS, (self) => host({ self })],
    ["transport", [undefined, "tcp"], (x) => host({ transport: x })],
    ["transport.start", [new InProcessHub()], (x) => host({ transport: x })],
    ["tickMs", [...NOT_NUMBERS, 0], (tickMs) => host({ tickMs })],
    ["hasRoom", NOT_SYNCHRONOUS, (hasRoom) => host({ hasRoom })],
    ["roomBytes", NOT_SYNCHRONOUS, (roomBytes) => host({ roomBytes })],
    ["options", [undefined, 2], (x) => raft.open(x)],
    ["group", [1], (x) => raft.open({ ...group, group: x })],
    ["log.image", [{}, Promise.resolve(log)], (x) => raft.open({ ...group, group: 2, log: x })],
    [
      "snapshots",
      [undefined, "./snapshot"],
      (x) => raft.open({ ...group, group: 2, snapshots: x }),
    ],
    ["self", NOT_IDS, (self) => connect({ self })],
    ["cluster", [...NOT_COUNTS, undefined], (cluster) => connect({ cluster })],
    ["addressOf", [...NOT_SYNCHRONOUS, undefined], (addressOf) => connect({ addressOf })],
  ]);

  expect(raft.node(2)).toBeUndefined();
});

test("the stores of logs and snapshots refuse wrong arguments", async () => {
  const path = await newFolder();
  await using logs = await WalLogStore.open(environment, { path: `${path}/log` });
  await logs.group(1, { incoming: [1] });
  const { end } = logs.extent;
  const snapshots = new DiskSnapshotStore(environment, `${path}/snapshot`);
  const draft = await snapshots.draft("made");
  const rows: Row[] = [
    ["options", [undefined, path], (x) => WalLogStore.open(environment, x)],
    [
      "readCacheBytes",
      NOT_NUMBERS,
      (x) => WalLogStore.open(environment, { path, readCacheBytes: x }),
    ],
    [OPTION_NAME, ["key"], (x) => WalLogStore.open(environment, { path, [x]: value })],
    ["group", [...NOT_IDS, 1], (x) => logs.group(x)],
    ["founders.incoming", [[1, 2], {}], (x) => logs.group(2, x)],
    ["each member", NOT_IDS, (x) => logs.group(2, { incoming: [1], learners: [x] })],
    ["group", NOT_IDS, (x) => logs.drop(x)],
    ["preferredBytes", [...NOT_NUMBERS, undefined], (x) => logs.shrink(x)],
    ["bytes", [...NOT_NUMBERS, undefined], (x) => logs.missingBytes(x)],
    ["each member", NOT_IDS, (x) => new MemoryLogStore({ incoming: [x] })],
    ["path", NOT_PATHS, (x) => new DiskSnapshotStore(environment, x)],
    ["name", [undefined, "mine"], (x) => snapshots.draft(x)],
    ["bytes", NOT_BYTES, (x) => draft.append(x)],
  ];

  await expectRefused(rows);

  await draft.discard();
  expect(logs.extent.end).toBe(end);
  expectEveryMethodTried({ logs }, rows, {
    withoutArguments: ["groups", "prune", "rewrite", "stats", "close"],
  });
  expectEveryMethodTried({ snapshots }, rows, { withoutArguments: ["load", "clear"] });
});

test("the helpers for state machines refuse wrong arguments", async () => {
  const batch = {
    kind: "command",
    term: 1,
    firstIndex: 5,
    ...packPayloads([value, value]),
  } as const;
  const nobody = { incoming: [], outgoing: [], learners: [], witnesses: [] };

  await expectRefused([
    ["index", [0, 7, 5.5, "5", undefined], (x) => payloadAt(batch, x)],
    ["payload", NOT_BYTES, (x) => packPayloads([value, x])],
    ["snapshot", [undefined, "{}"], (x) => gatherSnapshot(x)],
    ["each chunk", [value, ["{}"]], (x) => gatherSnapshot(x)],
    ["each member", NOT_IDS, (x) => encodeConfiguration({ ...nobody, incoming: [x] })],
  ]);
});

import { freePorts } from "@kvs/server-app/testing";
import { expect, test } from "vitest";
import { openService, recoverService } from "../../src/raft.ts";
import {
  NOT_COUNTS,
  NOT_FUNCTIONS,
  NOT_IDS,
  NOT_PATHS,
  type Row,
  expectEveryMethodTried,
  expectRefused,
  newFolder,
} from "./driver.ts";

const NOT_ADDRESSES = [
  7000,
  "localhost",
  "ws://localhost:7000",
  "a:0",
  "a:70000",
  " a:1",
  "::1:80",
];
const NOT_TIMEOUTS = ["5s", 0, -1, Number.NaN, 2 ** 31, null];
const machine = { apply: (command: unknown) => command, snapshot: () => 0, restore() {} };

async function soleNode() {
  const [port] = await freePorts(1);
  return { self: 1, members: { 1: `127.0.0.1:${port}` }, machine, timeoutMs: 120_000 };
}

test("openService refuses wrong options, and leaves its folder usable", async () => {
  const path = await newFolder();
  const options = await soleNode();
  const openWith = (changed: object) => openService(path, { ...options, ...changed });
  const joining = { members: undefined, join: "a:1", address: "b:1" };
  const pem = "-----BEGIN CERTIFICATE-----";

  await expectRefused([
    ["path", NOT_PATHS, (x) => openService(x, options)],
    ["path", NOT_PATHS, (x) => recoverService(x)],
    ["options", [undefined, 1], (x) => openService(path, x)],
    ["each name in options", ["TLS", "timeout"], (name) => openWith({ [name]: 1 })],
    ["self", [...NOT_IDS, 2], (self) => openWith({ self })],
    ["members", [["a:1"], "a:1", new Map([[1, "a:1"]]), null], (members) => openWith({ members })],
    ["each id in members", ["n1", "0", "01"], (id) => openWith({ members: { [id]: "a:1" } })],
    ["members[2]", [...NOT_ADDRESSES, "a:1"], (x) => openWith({ members: { 1: "a:1", 2: x } })],
    ["join", [...NOT_ADDRESSES, [], [7]], (join) => openWith({ ...joining, join })],
    [
      "address",
      [...NOT_ADDRESSES, undefined, "0.0.0.0:1"],
      (address) => openWith({ ...joining, address }),
    ],
    ["listen", NOT_ADDRESSES, (listen) => openWith({ listen })],
    ["machine", [undefined, () => machine], (x) => openWith({ machine: x })],
    ["machine.restore", NOT_FUNCTIONS, (restore) => openWith({ machine: { ...machine, restore } })],
    [
      "machine.loadCheckpoint",
      [undefined],
      (loadCheckpoint) =>
        openWith({ machine: { ...machine, saveCheckpoint() {}, loadCheckpoint } }),
    ],
    [
      "the result of loadCheckpoint()",
      ["ab", { checkpoint: 1 }],
      (x) => openWith({ machine: { ...machine, saveCheckpoint() {}, loadCheckpoint: () => x } }),
    ],
    ["tls", [true], (tls) => openWith({ tls })],
    ["each name in tls", ["cert"], (name) => openWith({ tls: { [name]: pem } })],
    [
      "tls.key",
      ["./key.pem", undefined],
      (key) => openWith({ tls: { certificate: pem, key, authority: pem } }),
    ],
    ["logger", [() => undefined], (logger) => openWith({ logger })],
    ["timeoutMs", NOT_TIMEOUTS, (timeoutMs) => openWith({ timeoutMs })],
    [
      "electionTimeoutMs",
      [...NOT_COUNTS, 15],
      (electionTimeoutMs) => openWith({ electionTimeoutMs }),
    ],
    ["snapshotBytes", [...NOT_COUNTS, 0], (snapshotBytes) => openWith({ snapshotBytes })],
  ]);

  await expect(openWith({ join: "a:1" })).rejects.toThrow("exactly one of `members`");
  await (await openService(path, options)).close();
});

test("a service refuses wrong arguments, and keeps committing", async () => {
  await using service = await openService(await newFolder(), await soleNode());
  const rows: Row[] = [
    ["command", [undefined, () => 1, { at: /a/u }], (x) => service.submit(x)],
    ["options", [1000, null], (x) => service.submit(1, x)],
    ["each name in options", ["timeout"], (name) => service.submit(1, { [name]: 1 })],
    ["timeoutMs", NOT_TIMEOUTS, (timeoutMs) => service.waitForLeader({ timeoutMs })],
    ["signal", [new AbortController(), null], (signal) => service.leave({ signal })],
    ["read", [...NOT_FUNCTIONS, undefined], (x) => service.read(x)],
    ["to", [...NOT_COUNTS, 0], (x) => service.transferLeadership(x)],
    ["node", NOT_IDS, (x) => service.removeMember(x)],
    ["event", ["leaderChange"], (x) => service.on<"leader">(x, () => undefined)],
    ["listener", NOT_FUNCTIONS, (x) => service.off("leader", x)],
  ];

  await expectRefused(rows);

  expectEveryMethodTried({ service }, rows, {
    withoutArguments: ["status", "snapshot", "close"],
    internal: ["leaderChanged", "failed"],
  });
  expect(await service.submit(5)).toBe(5);
});

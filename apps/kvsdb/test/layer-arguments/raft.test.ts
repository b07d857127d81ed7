import { expect, test, vi } from "vitest";
import { InProcessHub, openReplica } from "../../src/raft.ts";
import {
  NOT_BYTES,
  NOT_COUNTS,
  NOT_IDS,
  NOT_PATHS,
  expectRefused,
  newFolder,
  value,
} from "./driver.ts";

const machine = { apply() {}, snapshot: () => [], restore() {} };

test("openReplica refuses wrong options, and leaves its folder usable", async () => {
  const path = await newFolder();
  const options = { self: 1, members: [1], machine, network: new InProcessHub() };
  const replicaWith = (changed: object) => openReplica(path, { ...options, ...changed });
  const network = { cluster: 1, host: "127.0.0.1", port: 0, addressOf: () => undefined };

  await expectRefused([
    ["path", NOT_PATHS, (x) => openReplica(x, options)],
    ["options", [undefined, 1], (x) => openReplica(path, x)],
    ["self", NOT_IDS, (self) => replicaWith({ self })],
    ["members", [undefined, "1,2", 3], (members) => replicaWith({ members })],
    ["each member", NOT_IDS, (x) => replicaWith({ members: [1, x] })],
    ["machine.apply", [{}, { ...machine, apply: 1 }], (x) => replicaWith({ machine: x })],
    ["network", [undefined, "localhost"], (x) => replicaWith({ network: x })],
    ["network.cluster", NOT_COUNTS, (cluster) => replicaWith({ network: { ...network, cluster } })],
    ["network.addressOf", [{}], (addressOf) => replicaWith({ network: { ...network, addressOf } })],
  ]);

  await using replica = await replicaWith({ self: 2, members: [2] });
  expect(replica.node.configuration.incoming).toEqual([2]);
});

test("a replica refuses wrong arguments, and keeps committing", async () => {
  const options = { self: 1, members: [1], machine, network: new InProcessHub() };
  await using replica = await openReplica(await newFolder(), options);
  const { node } = replica;
  await vi.waitUntil(() => node.role === "leader", 60_000);
  await node.propose(value);
  const index = await node.changeMembership([{ type: "add-learner", node: 2 }]);

  await expectRefused([
    ["payload", [...NOT_BYTES, undefined], (x) => node.propose(x)],
    ["payload", NOT_BYTES, (x) => node.submit(x)],
    ["payload", NOT_BYTES, (x) => node.proposeBatch([value, x])],
    ["payloads", [value, "ab", undefined], (x) => node.proposeBatch(x)],
    ["operations", [undefined, { type: "remove", node: 2 }], (x) => node.changeMembership(x)],
    ["each operation", [null, 2], (x) => node.changeMembership([x])],
    ["type", ["addVoter", undefined], (type) => node.changeMembership([{ type, node: 2 }])],
    ["node", NOT_IDS, (x) => node.changeMembership([{ type: "add-learner", node: x }])],
    ["options", [null], (x) => node.changeMembership([{ type: "remove", node: 2 }], x)],
  ]);

  expect(await node.propose(value)).toBe(index + 1);
});

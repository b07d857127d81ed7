import { beforeEach, expect, test } from "vitest";

import { recoverFolder } from "../../src/service/recover-folder.ts";
import { MEMBERS, ServiceWorld, type TestNode } from "./service-world.ts";

let world: ServiceWorld;

beforeEach(() => {
  world = new ServiceWorld();
});

function votersOf(node: TestNode): number[] {
  return node.status().members.flatMap(({ id, isVoter }) => (isVoter ? [id] : []));
}

test("a node joins through a follower, becomes a voter, and is found again after a restart", async () => {
  const [leader, follower, other] = await world.found();
  await world.settle(leader.submit("before"));

  const joined = await world.open(4, { join: ["nowhere:7000", `n${follower.id}:7000`] });
  await world.settle(joined.submit("after"));
  await world.run(1000);
  expect(votersOf(leader)).toEqual([1, 2, 3, 4]);

  for (const node of [leader, follower, other, joined]) world.crash(node);
  await world.open(leader.id);
  await world.open(follower.id);
  const again = await world.open(4, { join: "nowhere:7000" });
  expect(await world.listOf(again)).toEqual(["before", "after"]);
});

test("a node cannot join under the id of a member, or of a removed node", async () => {
  const [leader, follower, other] = await world.found();
  await world.settle(follower.leave());
  const join = `n${leader.id}:7000`;

  await expect(world.open(other.id, { host: "x", join })).rejects.toMatchObject({
    code: "RAFT_ID_IN_USE",
  });
  await expect(world.open(follower.id, { host: "y", join })).rejects.toMatchObject({
    code: "RAFT_REMOVED",
  });
});

test("a node cannot join under the id of a founder that has not opened its session", async () => {
  const first = await world.open(1);
  await world.open(2);
  const third = await world.open(3);
  await world.run(120); // the others learn that it is new, but nobody campaigns yet
  world.crash(third);
  await world.settle(first.waitForLeader());

  await expect(world.open(3, { host: "x", join: "n1:7000" })).rejects.toMatchObject({
    code: "RAFT_ID_IN_USE",
  });
});

test("joining names each address that it has tried, and can be repeated", async () => {
  await expect(world.open(4, { join: "n1:7000", timeoutMs: 500 })).rejects.toMatchObject({
    code: "RAFT_TIMEOUT",
    message: expect.stringContaining("n1:7000: "),
  });

  await world.found();
  expect(await world.settle((await world.open(4, { join: "n1:7000" })).submit(1))).toBe(1);
});

test("a founder that has lost its folder is refused", async () => {
  const [, follower] = await world.found();
  world.crash(follower);

  await expect(world.open(follower.id, { path: "empty" })).rejects.toMatchObject({
    code: "RAFT_ID_IN_USE",
  });
});

test("founders with different lists do not form a group, say so, and can be corrected", async () => {
  const right = await world.open(1);
  const wrong = await world.open(2, { members: { 1: MEMBERS[1], 2: MEMBERS[2] } });

  await expect(world.settle(right.waitForLeader({ timeoutMs: 3000 }))).rejects.toThrow(
    "node 2 at n2:7000 is unreachable: it belongs to another group",
  );

  await world.settle(wrong.close());
  const corrected = await world.open(2);
  const third = await world.open(3);
  expect(await world.settle(corrected.submit(1))).toBe(1);
  world.crash(third);
  await expect(
    world.open(3, { path: "other", members: { 1: MEMBERS[1], 3: MEMBERS[3] } }),
  ).rejects.toMatchObject({
    code: "RAFT_OTHER_GROUP",
  });
});

test("the leader leaves, and the others go on", async () => {
  const [leader, follower, other] = await world.found();

  await world.settle(leader.leave());

  expect(await world.settle(follower.submit(1))).toBe(1);
  expect(votersOf(other)).toEqual([follower.id, other.id].toSorted((a, b) => a - b));
  await expect(leader.submit(1)).rejects.toMatchObject({ code: "RAFT_STOPPED" });
});

test("a node that is removed while it is away learns that when it is back", async () => {
  const [, follower, other] = await world.found();
  const errors: string[] = [];
  other.on("error", ({ code }) => errors.push(code));
  world.isolate(other);

  await world.settle(follower.removeMember(other.id));
  await world.settle(follower.removeMember(other.id));
  world.simulation.heal();
  await world.run(6000);

  expect(errors).toEqual(["RAFT_REMOVED"]);
  await expect(world.settle(follower.removeMember(9))).rejects.toThrow("node 9 is not a member");
});

test("the last voter cannot leave, nor transfer its leadership", async () => {
  const node = await world.open(1, { members: { 1: MEMBERS[1] } });

  await expect(world.settle(node.leave())).rejects.toMatchObject({ code: "RAFT_INVALID_CHANGE" });
  await expect(world.settle(node.transferLeadership())).rejects.toThrow("no other voter");
  expect(await world.settle(node.submit(1))).toBe(1);
});

test("any node transfers leadership, and listeners hear of it until they are removed", async () => {
  const [leader, follower, other] = await world.found();
  const heard: unknown[] = [];
  const listener = (id: number | undefined): unknown => heard.push(id);
  leader.on("leader", listener);

  await world.settle(follower.transferLeadership(other.id));
  await world.run(100);
  leader.off("leader", listener);
  await world.settle(follower.transferLeadership());
  await world.run(100);

  expect(heard.filter((id) => id !== undefined)).toEqual([other.id]);
  expect([leader.id, follower.id]).toContain(other.leader);
});

test("a node that restarts at another address is found, also after the others restart", async () => {
  const [leader, follower, other] = await world.found();
  await world.settle(follower.close());
  const moved = await world.open(follower.id, { address: `n${follower.id}:7001` });
  await world.settle(moved.submit("moved"));

  for (const node of [leader, other, moved]) world.crash(node);
  const again = await world.open(leader.id);

  expect(again.status().members[follower.id - 1]!.address).toBe(`n${follower.id}:7001`);
});

test("a whole group moves when all addresses in `members` change", async () => {
  const nodes = await world.found();
  await world.settle(nodes[0].submit("before"));
  for (const node of nodes) world.crash(node);
  const members = { 1: "n1:7001", 2: "n2:7001", 3: "n3:7001" };

  const [moved] = await world.found(() => ({ members }));

  expect(await world.listOf(moved)).toEqual(["before"]);
});

test("a recovered node leads alone, ignores its old peers, and takes new members", async () => {
  const [leader, follower, other] = await world.found();
  await world.settle(follower.submit("kept"));
  const environment = await world.environmentOf(`n${follower.id}`);
  await expect(world.settle(recoverFolder(environment, "data"))).rejects.toMatchObject({
    code: "DISK_LOCKED",
  });
  await world.settle(follower.close());

  expect(await world.settle(recoverFolder(environment, "data"))).toMatchObject({
    self: follower.id,
  });

  await world.settle(leader.submit("of the old group"));
  const recovered = await world.open(follower.id);
  await world.settle(recovered.submit("new"));
  const joined = await world.open(4, { join: `n${follower.id}:7000` });
  expect(await world.listOf(joined)).toEqual(["kept", "new"]);
  expect(await world.listOf(other)).toEqual(["kept", "of the old group"]);
  await expect(world.settle(recoverFolder(environment, "other"))).rejects.toThrow(
    "not the data folder of a replicated service",
  );
});

test("the logger hears when a peer becomes unreachable, and when it is back", async () => {
  const lines: string[] = [];
  const log = (line: string): unknown => lines.push(line);
  await world.open(1, { logger: { info: log, warn: log, error: log } });
  await world.run(3000);
  await world.open(2);
  await world.open(3);
  await world.run(3000);

  expect(lines.filter((line) => line.startsWith("node 2 at"))).toEqual([
    expect.stringContaining("node 2 at n2:7000 is unreachable: NET_"),
    "node 2 at n2:7000 is reachable again",
  ]);
  expect(lines).toContain("the members are 1, 2, 3");
});

test("a founder stops instead of following a majority that has founded the group again", async () => {
  const nodes = await world.found();
  await world.settle(nodes[0].submit("old"));
  await world.run(100);
  for (const node of nodes) world.crash(node);
  const founders = await world.found(() => ({ path: "empty" }));
  const again = founders.find(({ id }) => id === 2)!;
  await world.settle(again.submit("new"));
  world.crash(founders.find(({ id }) => id === 1)!);

  const old = await world.open(1);

  await expect(world.listOf(old)).rejects.toThrow("RAFT_OTHER_HISTORY");
  expect(await world.listOf(again)).toEqual(["new"]);
});

test("a node cannot join at the address of a dead member until that one is removed", async () => {
  const [leader, follower] = await world.found();
  world.crash(follower);
  const options = { host: `n${follower.id}`, path: "empty", join: `n${leader.id}:7000` };

  await expect(world.open(4, options)).rejects.toThrow(`call removeMember(${follower.id}) first`);

  await world.settle(leader.removeMember(follower.id));
  expect(await world.settle((await world.open(4, options)).submit(1))).toBe(1);
});

test("after a restart without a majority, the status shows whose log is longer", async () => {
  const [leader, follower, other] = await world.found();
  world.crash(other);
  await world.settle(leader.submit("missed"));
  for (const node of [leader, follower]) world.crash(node);

  const behind = await world.open(other.id);
  world.crash(behind);
  const current = await world.open(follower.id);

  expect(current.status().lastTerm).toBe(behind.status().lastTerm);
  expect(current.status().lastIndex).toBe(behind.status().lastIndex + 1);
});

test("a longer list of members founds no second group, and the old node refuses it", async () => {
  const members = { 1: MEMBERS[1] };
  const alone = await world.open(1, { members });
  await world.settle(alone.submit("old"));
  await world.settle(alone.close());
  const added = [await world.open(2), await world.open(3)];

  await expect(world.settle(added[0]!.submit("new"))).rejects.toThrow("waits for all nodes");
  await expect(world.open(1)).rejects.toThrow(/must list only nodes of the group .* has 2, 3/u);

  const old = await world.open(1, { members });
  await world.run(1000);
  expect(await world.listOf(old)).toEqual(["old"]);
  for (const node of added) expect(node.status().failure?.code).toBe("RAFT_OTHER_GROUP");
});

test("two founders that have lost their folders do not found the group again", async () => {
  for (const node of await world.found()) world.crash(node);

  const emptied = await world.open(2, { path: "empty" });
  await world.open(3, { path: "empty" });

  await expect(world.settle(emptied.submit("new"))).rejects.toMatchObject({ code: "RAFT_TIMEOUT" });
});

test("`members` may list a node that joined while this one was down", async () => {
  const [leader, follower] = await world.found();
  world.crash(follower);
  const joined = await world.open(4, { join: `n${leader.id}:7000` });
  await world.settle(joined.submit("joined"));

  const again = await world.open(follower.id, { members: { ...MEMBERS, 4: "n4:7000" } });

  expect(await world.listOf(again)).toEqual(["joined"]);
});

test.for(["close", "crash"])(
  "after a %s, a node opens with its state although it has no majority",
  async (end) => {
    const nodes = await world.found();
    await world.settle(nodes[1].submit("kept"));
    if (end === "close") await world.settle(nodes[1].close());
    else await world.run(1500);
    for (const node of nodes) world.crash(node);

    const { machine } = await world.open(nodes[1].id);

    expect(machine.list).toEqual(["kept"]);
  },
);

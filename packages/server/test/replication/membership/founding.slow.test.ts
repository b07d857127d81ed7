import { crc32, decodeUtf8, encodeUtf8 } from "@kvs/codec/internal";
import { createRandom, isKvsError } from "@kvs/env";
import { type ClusterStatus, clusterStatusDocument } from "@kvs/protocol/internal";
import { SimStorage } from "@kvs/sim";
import { expect, test } from "vitest";
import { fixtureSize, seeds } from "../../../../../tools/toolchain/seeds.ts";
import { type ClusterWorld, type ClusterWorldOptions, withNodes } from "../cluster-world.ts";

const NAMES = ["n1", "n2", "n3"];

test("a node that lost its disk does not vote as what it was, even if it starts before all others", async () => {
  const refused: string[] = [];
  await withNodes(notingRefusals(refused), async (world) => {
    const late = await loseAnsweredWrite(world);
    await world.until(() => refused.length > 0);
    await world.sleep(3000);
    expect(refused).toEqual(["SERVER_LOST_DATA"]);
    expect(leadersOf(world)).toEqual([]);

    await world.restart(late);
    const database = await world.app(await world.leader());
    expect(await database.kv.get("second")).toBe(2);
  });
});

test("a node whose disk was only not mounted goes on with it", async () => {
  const refused: string[] = [];
  await withNodes(notingRefusals(refused), async (world) => {
    const { app, leader, loseDisk, restart, simulation, until, node } = world;
    const first = await leader();
    await (await app(first)).kv.put("a", 1);
    const other = NAMES.find((name) => name !== first)!;
    const disk = loseDisk(other);
    simulation.host(other).restart();
    await until(() => refused.length > 0);
    simulation.host(other).replaceStorage(disk);
    await restart(other);
    await until(() => node(other).raft.leader !== undefined);
    expect(await (await app(other)).kv.get("a")).toBe(1);
  });
});

test("a node that was refused joins as a new one, with the directory that it has", async () => {
  const refused: string[] = [];
  await withNodes({ ...notingRefusals(refused), spares: ["m1"] }, async (world) => {
    const { app, leader, crash, loseDisk, restart, simulation, until, node, join } = world;
    await (await app(await leader())).kv.put("a", 1);
    const [lost = "", ...others] = NAMES;
    for (const name of others) crash(name);
    loseDisk(lost);
    await restart(lost); // alone, it begins a directory, and waits
    for (const name of others) await restart(name);
    await until(() => refused.length > 0);
    const first = await leader();
    const spare = simulation.host("m1");
    spare.kill();
    spare.replaceStorage(simulation.host(lost).storage);
    spare.restart();
    const isSilent = ({ name, isActive }: { name: string; isActive?: boolean | undefined }) =>
      name === lost && isActive === false;
    await until(() => node(first).status().members.some(isSilent));
    const { token } = await node(first).addNode({ name: lost });
    await join("m1", { token, seeds: [first], nodeName: lost });
    await until(() => {
      const { members } = node("m1").status();
      return members.length === 3 && members.some(({ id, role }) => id === 4 && role === "voter");
    });
    await until(() => node("m1").raft.leader !== undefined);
    expect(await (await app("m1")).kv.get("a")).toBe(1);
    expect(node("m1").status()).toMatchObject({ nodeName: lost, nodeId: 4 });
  });
});

test("a cluster begins when all its founders are there, and then does without some", async () => {
  await withNodes({}, async (world) => {
    const { crash, restart, sleep, node, leader, app } = world;
    crash("n3");
    await sleep(5000);
    expect(leadersOf(world)).toEqual([]);
    expect(node("n1").status().founding).toMatchObject({ isDone: false, founders: [{}, {}] });

    await restart("n3");
    const first = await leader();
    await (await app(first)).kv.put("a", 1);
    const { founding } = node(first).status();
    expect(founding?.isDone).toBe(true);
    crash(NAMES.find((name) => name !== first)!);
    await (await app(await leader())).kv.put("b", 2);
  });
});

test("founders may die while the cluster is founded, and one may lose its disk: the rest agree", async () => {
  const ends = new Set<string>();
  for (const seed of seeds(fixtureSize(8, 16))) {
    const refused: string[] = [];
    await withNodes({ ...notingRefusals(refused), seed }, async (world) => {
      const { crash, loseDisk, simulation, sleep, leader, app, node, isAtWork, until } = world;
      const random = createRandom(seed);
      const lossy = random.below(8);
      for (let round = 0; round < 5; round++) {
        await sleep(random.below(80));
        const name = NAMES[random.below(3)]!;
        if (round === lossy) loseDisk(name);
        else crash(name);
        await sleep(random.below(40));
        simulation.host(name).restart();
      }
      await (await app(await leader())).kv.put("a", 1);
      const isUp = (name: string): boolean => simulation.host(name).isAlive;
      const isMember = (name: string): boolean =>
        isAtWork(name) && node(name).status().founding?.isDone === true;
      await until(() => NAMES.every((name) => !isUp(name) || isMember(name)));
      const records = NAMES.filter(isUp).map((name) => node(name).status().founding!);
      const { founders } = records[0]!;
      expect(records.map((record) => record.founders)).toEqual(records.map(() => founders));
      const disks = founders.map(({ diskId }) => diskId);
      for (const { diskId } of records) expect(disks).toContain(diskId);
      expect(records.length).toBe(refused.length === 0 ? 3 : 2);
      ends.add(refused[0] ?? "all three are members");
    });
  }
  expect(ends).toEqual(new Set(["all three are members", "SERVER_LOST_DATA"]));
});

test("founders that wait find each other at new addresses, too", async () => {
  await withNodes({}, async ({ crash, ports, restart, sleep, leader }) => {
    crash("n3");
    await sleep(2500);
    for (const name of ["n1", "n2"]) crash(name);
    for (const name of NAMES) ports.set(name, 7000);
    for (const name of NAMES) await restart(name);
    await leader();
  });
});

test("a leader without a disk id tells a founder whether it is new", async () => {
  for (const hasJoined of [false, true]) {
    const refused: string[] = [];
    await withNodes(notingRefusals(refused), async (world) => {
      const { crash, restart, node, leader } = world;
      crash("n3");
      for (const name of ["n1", "n2"]) await restart(name);
      answerAsEarlierLeader(world, hasJoined);
      if (hasJoined) {
        await world.until(() => refused.length === 2);
        expect(refused).toEqual(["SERVER_LOST_DATA", "SERVER_LOST_DATA"]);
      } else {
        expect(node(await leader()).status().founding).toBeUndefined();
      }
    });
  }
});

test("a leader without a disk id is believed once it has read who had a part of the log", async () => {
  const refused: string[] = [];
  await withNodes(notingRefusals(refused), async (world) => {
    const { crash, restart, node, sleep, until } = world;
    crash("n3");
    for (const name of ["n1", "n2"]) await restart(name);
    answerAsEarlierLeader(world, false, 0);
    await sleep(2000);
    const isDone = ["n1", "n2"].map((name) => node(name).status().founding?.isDone);
    expect(isDone).toEqual([false, false]);
    answerAsEarlierLeader(world, true);
    await until(() => refused.length === 2);
    expect(refused).toEqual(["SERVER_LOST_DATA", "SERVER_LOST_DATA"]);
  });
});

test("a founder that answers at two addresses counts once", async () => {
  await withNodes({}, async (world) => {
    const { crash, restart, node, sleep, leader } = world;
    crash("n3");
    for (const name of ["n1", "n2"]) await restart(name);
    answerWith(world, () => node("n2").status());
    await sleep(3000);
    for (const name of ["n1", "n2"]) {
      expect(node(name).status().founding).toMatchObject({ isDone: false, founders: [{}, {}] });
    }
    await restart("n3");
    await leader();
  });
});

test("founders that an earlier program made members while they waited are no new ones", async () => {
  const disks = new Map<string, SimStorage>();
  await withNodes({}, async (world) => {
    const { leader, app, loseDisk, until, node } = world;
    await (await app(await leader())).kv.put("a", 1);
    const hasAll = (name: string): boolean =>
      node(name)
        .status()
        .members.every(({ hasJoined }) => hasJoined);
    await until(() => NAMES.every(hasAll));
    for (const name of ["n1", "n2"]) disks.set(name, loseDisk(name));
  });
  for (const disk of disks.values()) forgetFounders(disk);
  const refused: string[] = [];
  await withNodes(notingRefusals(refused), async (world) => {
    const { crash, simulation, restart, until, leader, app } = world;
    for (const name of NAMES) crash(name);
    for (const [name, disk] of disks) simulation.host(name).replaceStorage(disk);
    simulation.host("n3").replaceStorage(new SimStorage({ random: createRandom(3) }));
    simulation.host("n3").restart();
    for (const name of disks.keys()) await restart(name);
    await until(() => refused.length > 0);
    expect(refused).toEqual(["SERVER_LOST_DATA"]);
    expect(await (await app(await leader())).kv.get("a")).toBe(1);
  });
});

/** Leaves `node.json` as a release without disk ids does: it keeps the id that it finds, and records no founders. */
function forgetFounders(disk: SimStorage): void {
  const line = decodeUtf8(disk.readFile("data/node.json"));
  const content = JSON.parse(line.slice(line.indexOf(" "))) as object;
  const text = JSON.stringify({ ...content, founders: undefined });
  const checksum = crc32(encodeUtf8(text)).toString(16).padStart(8, "0");
  disk.writeFile("data/node.json", encodeUtf8(`${checksum} ${text}\n`));
}

/** Processes that end are noted with their reason, and stay down. */
function notingRefusals(refused: string[]): ClusterWorldOptions {
  return {
    onHostFailure: ({ name }, error) => {
      if (!isKvsError(error) || name === "body") return "fail";
      refused.push(error.code);
      return "kill";
    },
  };
}

/**
 * One node misses an answered write, then the power fails. A node without its disk starts first, the one that
 * missed the write next. Returns the one that has it, and is down still.
 */
async function loseAnsweredWrite(world: ClusterWorld): Promise<string> {
  const { app, leader, crash, loseDisk, restart, simulation, sleep, until, node } = world;
  const late = await leader();
  const database = await app(late);
  await database.kv.put("first", 1);
  await until(() => {
    const { members, commitIndex } = node(late).status();
    return members.every(({ hasJoined, matchIndex }) => hasJoined && matchIndex === commitIndex);
  });
  const [bare, behind] = NAMES.filter((name) => name !== late);
  crash(behind!);
  await database.kv.put("second", 2);
  crash(late);
  loseDisk(bare!);
  simulation.host(bare!).restart();
  await sleep(500);
  await restart(behind!);
  return late;
}

function leadersOf({ simulation, node }: ClusterWorld): string[] {
  return NAMES.filter((name) => {
    return simulation.host(name).isAlive && node(name).raft.role === "leader";
  });
}

/**
 * On the host of n3, as a member of a cluster that was founded before there were disk ids.
 *
 * @param nextId 0: it has not read the list of members yet.
 */
function answerAsEarlierLeader(world: ClusterWorld, hasJoined: boolean, nextId = 4): void {
  const { founding: _none, ...status } = world.node("n1").status();
  const members = status.members.map((member) => ({ ...member, hasJoined }));
  const leader = { nodeName: "n3", nodeId: 3, role: "leader", term: 2, nextId } as const;
  answerWith(world, () => ({ ...status, members, ...leader }));
}

/** What is asked at the address of n3 is answered so. */
function answerWith({ simulation }: ClusterWorld, status: () => ClusterStatus): void {
  simulation.host("n3").restart(async ({ network }) => {
    await network.listen({
      host: "n3",
      port: 5000,
      connection: (connection) =>
        connection.start({ frame: () => undefined, closed: () => undefined }),
      http: () =>
        Promise.resolve({
          status: 200,
          headers: new Map(),
          body: encodeUtf8(JSON.stringify(clusterStatusDocument(status()))),
        }),
    });
  });
}

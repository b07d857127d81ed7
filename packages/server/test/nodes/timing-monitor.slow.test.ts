import { createRandom, sleep as wait } from "@kvs/env";
import { InstantWorld, SimStorage } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { TimingMonitor } from "../../src/nodes/timing-monitor.ts";
import { reportHealth } from "../../src/observe/health.ts";
import { type ClusterWorld, withNodes } from "../replication/cluster-world.ts";

const NAMES = ["n1", "n2", "n3"];

/** What the nodes log during the body, which starts in a calm cluster. */
async function logOf(body: (world: ClusterWorld, leader: string) => Promise<unknown>) {
  const lines: string[] = [];
  const onTrace = ({ message }: { message: string }) => void lines.push(message);
  await withNodes({ onTrace, knobs: { traceLevel: "info" } }, async (world) => {
    const leader = await world.leader();
    await (await world.app(leader)).kv.put("a", 0);
    await world.sleep(3000);
    lines.length = 0;
    await body(world, leader);
  });
  return lines;
}

const FAULTS: Record<string, (world: ClusterWorld, leader: string) => unknown> = {
  "is starting an election because it lost its connection to the leader n\\d": (world, leader) =>
    world.kill(leader),
  "is starting an election because the leader n\\d was silent for \\d{3} ms": (
    { simulation },
    leader,
  ) => simulation.host(leader).pause(5000),
  "is starting an election because the leader n\\d transferred leadership": ({ node }, leader) =>
    node(leader).transferLeadership(undefined),
  "is stepping down because a majority of the voters did not respond in time": (
    { simulation },
    leader,
  ) => simulation.network.partition([[leader], NAMES.filter((name) => name !== leader)]),
  "is stepping down because its disk is hanging, or is much slower than another voter's": async (
    { simulation, app },
    leader,
  ) => {
    simulation.host(leader).configureDisk({ syncMicros: 800_000 });
    await (await app(leader)).kv.put("a", 1);
  },
};

test.each(Object.keys(FAULTS))("a node logs that it %s", async (text) => {
  const lines = await logOf(async (world, leader) => {
    await FAULTS[text]!(world, leader);
    await world.sleep(1000);
  });

  const sentence = new RegExp(
    `^this node ${text}; its last sync took \\d+ ms, and the longest recent pause was \\d+ ms$`,
  );
  expect(
    lines.filter((line) => sentence.test(line)),
    lines.join("\n"),
  ).toHaveLength(1);
});

test("slow disks show in the log, the status and the health until they recover", async () => {
  const lines = await logOf(async ({ simulation, app, node, sleep }, leader) => {
    const { kv } = await app(leader);
    const healthWith = async (syncMs: number) => {
      for (const name of NAMES) simulation.host(name).configureDisk({ syncMicros: 1000 * syncMs });
      for (let count = 0; count < 6; count++) await kv.put("a", count).then(() => sleep(300));
      const cluster = node(leader).status();
      return reportHealth({ nodeId: leader, cluster, isClosing: false, isAtLimit: false }, {});
    };

    expect(await healthWith(90)).toMatchObject({ status: "healthy" });
    expect(await healthWith(400)).toMatchObject({
      status: "degraded",
      checks: { disk_speed: "warn" },
      timing: { sync_ms: 400, election_timeout_ms: 150 },
    });
    expect(await healthWith(0)).toMatchObject({ status: "healthy", checks: { disk_speed: "ok" } });
  });

  expect(lines.map((line) => line.split(";")[0])).toEqual([
    ...NAMES.map(() => "the disk is slow: a sync of the log takes 400 ms"),
    ...NAMES.map(() => "the disk is no longer slow"),
  ]);
});

test("a follower whose sync never returns reports a slow disk", async () => {
  await logOf(async ({ simulation, app, node, sleep }, leader) => {
    const follower = NAMES.find((name) => name !== leader)!;
    simulation.host(follower).configureDisk({ syncMicros: 3_600_000_000 });

    await (await app(leader)).kv.put("a", 1);
    await sleep(3000);

    expect(NAMES.filter((name) => node(name).status().timing!.isDiskSlow)).toEqual([follower]);
  });
});

test.each([
  [500_000, true],
  [500_001, false],
])("syncs that take 120 ms for %i bytes each are slow: %s", (bytes, isDiskSlow) =>
  new InstantWorld(new SimStorage({ random: createRandom(1) })).run(async (environment) => {
    let groupCount = 0;
    const stats = () => {
      groupCount += 2;
      return { groupCount, writingMs: 120 * groupCount, writtenBytes: bytes * groupCount };
    };
    const node = { stats: () => ({}), core: { state: { syncingTicks: 0 } } };
    const monitor = new TimingMonitor({ environment, node, log: { stats } } as never);

    await wait(environment.clock, 1000);
    monitor.close();

    expect(monitor.timing).toMatchObject({ syncMs: 120, isDiskSlow });
  }),
);

test("slow syncs beside a late main thread are logged as overload, and not as a slow disk", () =>
  new InstantWorld(new SimStorage({ random: createRandom(1) })).run(async (world) => {
    const lines: string[] = [];
    const trace = { event: (_level: string, _part: string, line: string) => lines.push(line) };
    const clock = {
      monotonicMs: () => world.clock.monotonicMs(),
      schedule: (ms: number, action: () => void) => world.clock.schedule(ms + 100, action),
    };
    let groupCount = 0;
    const stats = () => ({
      groupCount: ++groupCount,
      writingMs: 300 * groupCount,
      writtenBytes: 0,
    });
    const node = { stats: () => ({}), core: { state: { syncingTicks: 0 } } };
    const environment = { clock, trace };
    const monitor = new TimingMonitor({ environment, node, log: { stats } } as never);

    await wait(world.clock, 2000);
    monitor.close();

    expect(monitor.timing).toMatchObject({ syncMs: 300, isDiskSlow: false });
    expect(lines).toEqual([expect.stringMatching(/^the server is overloaded: /)]);
  }));

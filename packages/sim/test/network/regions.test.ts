import { type Connection, sleep } from "@kvs/env";
import { expect, test } from "vitest";
import { Simulation } from "../../src/simulation.ts";

/** `eu2` and `us1` each have a connection to `eu1`. */
async function twoRegions() {
  const simulation = new Simulation({ seed: 1 });
  simulation.network.place("eu", ["eu1", "eu2"]);
  simulation.network.place("us", ["us1"]);
  const connections = new Map<string, Connection>();
  let arrivedMicros = 0;
  simulation.addHost("eu1", {
    main: async ({ network }) => {
      const frame = (): void => void (arrivedMicros = simulation.nowMicros);
      await network.listen({
        host: "eu1",
        port: 1,
        connection: (connection) => connection.start({ frame, closed: () => undefined }),
      });
    },
  });
  for (const name of ["eu2", "us1"]) {
    simulation.addHost(name, {
      main: async ({ network, clock }) => {
        await sleep(clock, 1);
        const connection = await network.connect("ws://eu1:1/");
        connection.start({ frame: () => undefined, closed: () => undefined });
        connections.set(name, connection);
      },
    });
  }
  await simulation.run();
  /** Sends 1,000 bytes. @returns How many milliseconds they took. */
  const send = async (from: string): Promise<number> => {
    const sentMicros = simulation.nowMicros;
    simulation.after(0, () => connections.get(from)!.send(new Uint8Array(1000)));
    await simulation.run();
    return (arrivedMicros - sentMicros) / 1000;
  };
  return { simulation, network: simulation.network, send };
}

test("regions are 80 ms apart, also after the world was healed", async () => {
  const { simulation, network, send } = await twoRegions();
  simulation.heal();

  expect(await send("eu2")).toBeLessThan(5);
  expect(await send("us1")).toBeGreaterThan(80);
  network.configureRemote({ delayMinMs: 20 });
  expect(await send("us1")).toBeLessThan(40);
});

test("a region that is cut off stays whole within", async () => {
  const { simulation, network } = await twoRegions();
  simulation.addHost("nowhere");

  const cut = network.cutRegion("eu");

  expect([network.canReach("eu1", "us1"), network.canReach("us1", "eu2")]).toEqual([false, false]);
  expect(network.canReach("eu1", "eu2")).toBe(true);
  expect(network.canReach("nowhere", "eu1")).toBe(true);
  cut.heal();
  expect(network.canReach("us1", "eu2")).toBe(true);
});

test("bytes are counted by link and by pair of regions", async () => {
  const { network, send } = await twoRegions();
  const counts = (): number[] => [
    network.bytesSent("eu2", "eu1"),
    network.bytesSentBetweenRegions("us", "eu"),
    network.bytesSentBetweenRegions("eu", "us"),
  ];
  const before = counts();

  for (const from of ["eu2", "us1", "us1"]) await send(from);

  expect(counts().map((bytes, at) => bytes - before[at]!)).toEqual([1060, 2120, 0]);
});

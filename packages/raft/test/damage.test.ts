import { sleep, type Environment } from "@kvs/env";
import { crc32 } from "@kvs/codec";
import { Simulation } from "@kvs/sim";
import { expect, test } from "vitest";

import { encodeFrame } from "../src/codec/frame-codec.ts";
import { toConfiguration } from "../src/core/configuration.ts";
import { type Message } from "../src/core/message.ts";
import { Applier } from "../src/driver/applier.ts";
import { NetworkTransport } from "../src/driver/network-transport.ts";
import { Snapshots } from "../src/driver/snapshots.ts";
import { MemorySnapshotStore } from "../src/driver/snapshot-store.ts";
import { TurnBudget } from "@kvs/env";
import { ListMachine, text } from "./counter.ts";

const clock = {
  monotonicMs: () => 0,
  wallMs: () => 0,
  schedule: () => ({ cancel: () => undefined }),
  defer: (action: () => void) => void setImmediate(action),
};

test("a snapshot that was damaged on its way is not installed", async () => {
  const machine = new ListMachine();
  const configuration = toConfiguration({ incoming: [1] });
  const budget = new TurnBudget(clock);
  const start = { index: 0, term: 0, configuration };
  const host = { clock, budget };
  const applier = new Applier({ machine, host }, start);
  const store = new MemorySnapshotStore();
  const snapshots = new Snapshots({ host, machine, applier, store }, 0);
  const image = text(JSON.stringify(["one", "two"]));
  const checksum = crc32(image);
  const snapshot = { index: 5, term: 2, configuration, sizeBytes: image.length, checksum };
  const damaged = image.slice();
  damaged[2] = damaged[2]! ^ 1;
  await snapshots.receive({ snapshot, offset: 0, data: damaged });

  expect(await snapshots.install(snapshot)).toBe(false);
  expect(machine.items).toEqual([]);
});

/** What a node hears that is sent a sound frame, a damaged one, one of a stranger, and nonsense. */
async function hear() {
  const simulation = new Simulation({ seed: 1 });
  const heard: Message[] = [];
  let transport: NetworkTransport | undefined;
  simulation.addHost("n1", {
    main: async (environment) => {
      transport = await NetworkTransport.open(environment, {
        self: 1,
        cluster: 7,
        host: "n1",
        port: 7000,
        addressOf: () => undefined,
      });
      transport.start({ received: (messages) => void heard.push(...messages), peerLost: () => {} });
      for (;;) await sleep(environment.clock, 1000);
    },
  });
  simulation.addHost("n2", { main: (environment) => sendBadly(environment) });
  await simulation.run({ untilMs: 1000 });
  return { heard, stats: transport!.stats };
}

async function sendBadly({ network, clock: time }: Environment): Promise<void> {
  const envelope = { group: 1, from: 2, to: 1, term: 3 };
  const sound: Message = { type: "heartbeat-response", ...envelope, round: 200, patienceTicks: 0 };
  const forged: Message = { ...sound, from: 3 };
  const hello = Uint8Array.of(...text("KVSRAFT1"), 7, 2, 0, 0, 0, 0, 5, ...text("0.3.0"));
  const damaged = encodeFrame(7, [sound]).slice();
  damaged[damaged.length - 2] = damaged[damaged.length - 2]! ^ 4;
  const frames = [
    [hello, encodeFrame(7, [sound, forged])],
    [hello, damaged, encodeFrame(7, [sound])],
    [text("GET / HTTP"), encodeFrame(7, [sound])],
    [Uint8Array.of(...text("KVSRAFT1"), 8, 2), encodeFrame(8, [sound])],
  ];
  await sleep(time, 10);
  for (const each of frames) {
    const connection = await network.connect("ws://n1:7000/");
    connection.start({ frame: () => undefined, closed: () => undefined });
    for (const frame of each) connection.send(frame.slice());
    await sleep(time, 50);
    connection.close();
  }
}

test("damaged, forged and foreign frames are dropped and counted", async () => {
  const { heard, stats } = await hear();
  expect(heard.map((message) => "round" in message && message.round)).toEqual([200]);
  expect(stats).toMatchObject({ framesRefused: 3, messagesForged: 1 });
});

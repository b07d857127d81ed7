import { type ByteStream, type Connection, sleep } from "@kvs/env";
import { Simulation } from "@kvs/sim";
import { expect, test } from "vitest";
import { greetJoiner, greetOwner } from "../src/local-connection.ts";

const SECRET = new Uint8Array(32).fill(1);

/** An owner that echoes frames, and a stream to it. The simulated network cuts its bytes anywhere. */
async function withOwner(
  body: (stream: ByteStream, greet: () => Promise<Connection>) => Promise<void>,
): Promise<number> {
  const simulation = new Simulation({ seed: 1 });
  let acceptedCount = 0;
  let isDone = false;
  simulation.addHost("a", {
    async main(environment) {
      const accept = async (stream: ByteStream): Promise<void> => {
        const { connection } = (await greetJoiner(environment, stream, SECRET)) ?? {};
        if (connection !== undefined) acceptedCount++;
        connection?.start({
          frame: (bytes) => void connection.send(bytes),
          closed: () => undefined,
        });
      };
      const { address } = await environment.network.listenLocal!({
        stream: (each) => void accept(each),
      });
      const stream = await environment.network.connectLocal!(address);
      await body(stream, () => greetOwner(environment, stream, async () => SECRET));
      await sleep(environment.clock, 1);
      isDone = true;
    },
  });
  await simulation.run({ untilMs: 60_000 });
  expect(isDone).toBe(true);
  return acceptedCount;
}

test("frames of any length arrive whole and in order", async () => {
  const frames = [1, 3, 4, 5, 65_536, 65_537, 300_000, 2].map((bytes, at) =>
    new Uint8Array(bytes).fill(at),
  );
  const received: string[] = [];

  await withOwner(async (_stream, greet) => {
    const connection = await greet();
    await new Promise<void>((resolve) => {
      const frame = (bytes: Uint8Array): void =>
        void (received.push(bytes.join()) === frames.length && resolve());
      connection.start({ frame, closed: () => resolve() });
      for (const each of frames) connection.send(each);
    });
  });

  expect(received).toEqual(frames.map((bytes) => bytes.join()));
});

test.each([
  ["nothing", []],
  ["half a length", [49, 0]],
  ["an empty frame", [0, 0, 0, 0]],
  ["a long frame", [0, 0, 1, 0]],
  ["a short proof", [1, 0, 0, 0, 0]],
  ["a wrong proof", [49, ...new Uint8Array(52)]],
])("a peer that sends %s is cut off without an answer", async (_name, bytes) => {
  const chunks: Uint8Array[] = [];

  const acceptedCount = await withOwner(
    (stream) =>
      new Promise((resolve) => {
        stream.start({ data: (chunk) => void chunks.push(chunk), closed: () => resolve() });
        if (bytes.length > 0) stream.write(Uint8Array.from(bytes));
      }),
  );

  expect([acceptedCount, chunks]).toEqual([0, []]);
});

import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import { MessageChannel, Worker } from "node:worker_threads";
import { expect, onTestFinished, test } from "vitest";
import { type Progress, ThreadChannel } from "../../src/threads/thread-channel.ts";

interface Calls {
  twice(number: number): Promise<number>;
}

const sharedNumber = (): Int32Array => new Int32Array(new SharedArrayBuffer(4));

/** Both ends in this thread. `seen` is what the second gets. */
function pair(onBytes?: () => void) {
  const { port1, port2 } = new MessageChannel();
  onTestFinished(() => port1.close());
  const seen: unknown[] = [];
  const twice = async (number: number): Promise<number> => {
    seen.push(number);
    return 2 * number;
  };
  const receive = (id: number, bytes: Uint8Array, [mark]: Progress): void => {
    seen.push([id, bytes.length, bytes[0], mark, bytes.buffer.byteLength]);
    onBytes?.();
  };
  const end = { calls: { twice }, receive, backlog: sharedNumber() };
  const [channel] = [
    new ThreadChannel<Calls, Calls>({ ...end, thread: "network", port: port1 }),
    new ThreadChannel<Calls, Calls>({ ...end, thread: "main", port: port2 }),
  ];
  return { channel, seen };
}

test("bytes and calls keep their order, and share messages of up to 64 KiB", async () => {
  const { channel, seen } = pair();

  channel.send(1, new Uint8Array(10).fill(1), [11, 0]);
  channel.tell("twice", 5);
  channel.send(2, new Uint8Array(60_000).fill(2), [12, 0]);
  channel.send(1, new Uint8Array(6000).fill(3), [13, 0]);
  channel.send(3, new Uint8Array(200_000).fill(4, 1).subarray(1, 70_001), [14, 0]);

  expect(await channel.ask("twice", 21)).toBe(42);
  expect(seen).toEqual([
    [1, 10, 1, 11, 60_010],
    5,
    [2, 60_000, 2, 12, 60_010],
    [1, 6000, 3, 13, 6000],
    [3, 70_000, 4, 14, 70_000],
    21,
  ]);
});

test("messages that follow each other without a gap let the turn end", async () => {
  const done = Promise.withResolvers<number>();
  const sendOne = (): void => {
    if (seen.length === 1) void nextTurn().then(() => done.resolve(seen.length));
    if (seen.length === 100) return;
    channel.send(1, Uint8Array.of(1));
    channel.flush();
  };
  const { channel, seen } = pair(sendOne);

  sendOne();

  expect(await done.promise).toBe(2);
});

test("what has come before a turn is read before the actions that were deferred to it", async () => {
  const { channel, seen } = pair();
  await nextTurn();

  for (const byte of [1, 2]) {
    channel.send(1, Uint8Array.of(byte));
    channel.flush();
  }
  await nextTurn();

  expect(seen).toHaveLength(2);
});

test("the network thread waits while the main thread has 8 MiB to read", async () => {
  const [backlog, sent] = [sharedNumber(), sharedNumber()];
  const program = `import { workerData } from "node:worker_threads";
    import { ThreadChannel } from "${new URL("../../src/threads/thread-channel.ts", import.meta.url).href}";
    const { backlog, sent, port } = workerData;
    const channel = new ThreadChannel({ thread: "network", backlog, port });
    for (; sent[0] < 30; Atomics.add(sent, 0, 1)) channel.send(1, new Uint8Array(1 << 20));`;
  const { port1: port, port2 } = new MessageChannel();
  const workerData = { backlog, sent, port: port2 };
  const worker = new Worker(program, { eval: true, workerData, transferList: [port2] });
  onTestFinished(async () => void (await worker.terminate()));
  let count = 0;
  const end = { backlog, port, calls: {}, receive: () => void count++ };

  await expect.poll(() => Atomics.load(sent, 0)).toBeGreaterThanOrEqual(8);
  await sleep(50);
  expect(sent[0]).toBe(8);

  new ThreadChannel({ ...end, thread: "main" }).flush();
  await expect.poll(() => count).toBe(30);
});

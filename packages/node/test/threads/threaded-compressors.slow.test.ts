import { type CompressionMethod, createRandom, noTrace } from "@kvs/env/internal";
import type { Worker } from "node:worker_threads";
import { expect, onTestFinished, test, vi } from "vitest";
import { SLOT_BYTES } from "../../src/threads/compression-calls.ts";
import { nodeCompressors } from "../../src/node-compressors.ts";
import { startWorker } from "../../src/threads/start-worker.ts";
import { WorkerThread } from "../../src/threads/threaded-compressors.ts";

const PLAINS = [0, 1500, 40_000].map((length) => new Uint8Array(length).map((_, at) => at % 251));

function threadOf(start: (memory: SharedArrayBuffer) => Worker) {
  const event = vi.fn();
  const thread = new WorkerThread({ ...noTrace, event }, start);
  const run = (method: CompressionMethod, plains: readonly Uint8Array[]) =>
    new Promise<Uint8Array[] | "refused">((resolve) => {
      const isTaken = thread.compress(method, plains, (results) =>
        resolve(results.map((each) => each.slice())),
      );
      if (!isTaken) resolve("refused");
    });
  return { run, event };
}

async function runningThread() {
  const started = Promise.withResolvers<unknown>();
  const { run, event } = threadOf((memory) => {
    const worker = startWorker("compression-worker", memory);
    onTestFinished(async () => void (await worker.terminate()));
    return worker.once("message", started.resolve);
  });
  expect(await run("fast", PLAINS)).toBe("refused"); // nobody waits for its start
  await started.promise;
  return { run, event };
}

test("the thread does what the compressors do, and leaves to its caller what does not fit", async () => {
  const noise = createRandom(1).fill(new Uint8Array(64 << 10));
  const { run } = await runningThread();

  for (const method of ["fast", "zstd"] as const) {
    const packed = PLAINS.map((plain) => nodeCompressors[method].compress(plain));
    const questions = [PLAINS, [noise], [...PLAINS, ...PLAINS]];

    const answers = await Promise.all(questions.map((each) => run(method, each)));

    expect(answers).toEqual([packed, [], "refused"]);
  }

  const plains = Array.from({ length: 9 }, (_, at) => Uint8Array.of(at));
  const packed = plains.slice(0, 8).map((plain) => [nodeCompressors.fast.compress(plain)]);
  const answers = await Promise.all(plains.map((bytes) => run("fast", [bytes])));
  expect(answers).toEqual([...packed, "refused"]);
});

test("a thread that dies answers what it was asked, and is asked no more", async () => {
  const { run, event } = await runningThread();

  const answers = await Promise.all([run("unknown" as "fast", PLAINS), run("fast", PLAINS)]);

  expect([answers, await run("fast", PLAINS)]).toEqual([[[], []], "refused"]);
  expect(event.mock.calls.map(([level]) => level)).toEqual(["info", "warn"]);
});

test("a thread that cannot be made is reported once", async () => {
  const { run, event } = threadOf(() => {
    throw new Error("not permitted");
  });

  expect([await run("fast", PLAINS), await run("fast", PLAINS)]).toEqual(["refused", "refused"]);
  expect(event.mock.calls.map((call) => call[3])).toEqual([{ error: "Error: not permitted" }]);
});

test("a thread that is asked nothing takes no memory for its slots", () => {
  const before = process.memoryUsage().arrayBuffers;

  const threads = Array.from({ length: 1000 }, () => threadOf(() => expect.unreachable()));

  expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(threads.length * SLOT_BYTES);
});

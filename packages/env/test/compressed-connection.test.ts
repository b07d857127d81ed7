import { expect, test } from "vitest";
import { CompressedConnection } from "../src/compressed-connection.ts";
import {
  type CompressionThread,
  type Connection,
  type ConnectionHandlers,
  type KvsError,
} from "../src/index.ts";
import { HandClock } from "./hand-clock.ts";
import { deflaters, handThread, isSame } from "./hand-compressors.ts";

/** A connection whose frames the test carries. */
class HandConnection implements Connection {
  readonly id = 1;
  readonly remote = { host: "peer", port: 1 };
  readonly isEncrypted = false;
  readonly path = "/";
  readonly identity = undefined;
  readonly bufferedBytes = 0;
  readonly sent: Uint8Array[] = [];
  handlers: ConnectionHandlers | undefined;
  hasRoom = true;
  isPaused = false;
  isClosed = false;

  start(handlers: ConnectionHandlers): void {
    this.handlers = handlers;
  }

  send(frame: Uint8Array): boolean {
    if (!this.isClosed) this.sent.push(frame);
    return this.hasRoom;
  }

  pause(): void {
    this.isPaused = true;
  }

  resume(): void {
    this.isPaused = false;
  }

  close(): void {
    this.isClosed = true;
  }

  /** Delivers from the head of `frames` until it is paused. */
  deliver(frames: Uint8Array[]): void {
    while (frames.length > 0 && !this.isPaused) this.handlers!.frame(frames.shift()!);
  }
}

/** One end, on which each call of a compressor takes 2 ms. */
function endOf(
  handlers: Partial<ConnectionHandlers> = {},
  isBegun = true,
  thread?: CompressionThread,
) {
  const hand = new HandClock();
  const seen = { calls: 0, drained: 0, frames: [] as Uint8Array[], errors: [] as KvsError[] };
  const clock = Object.assign(hand, { monotonicMs: () => 2 * seen.calls });
  const inner = new HandConnection();
  const compressors = { ...deflaters(() => seen.calls++), ...(thread && { thread }) };
  const connection = new CompressedConnection({ clock, compressors }, inner, {
    rangesOf: ({ length }) => (length > 10 ? [[0, length]] : []),
    failed: (error) => void seen.errors.push(error),
  });
  connection.start({
    frame: (frame) => void seen.frames.push(frame),
    closed: () => undefined,
    drained: () => void seen.drained++,
    ...handlers,
  });
  if (isBegun) connection.begin("fast");
  /** Runs turns until one compresses nothing. Returns the calls of each. */
  const turns = async (each: () => void = () => undefined): Promise<number[]> => {
    const calls: number[] = [];
    while (calls.at(-1) !== 0) {
      const before = seen.calls;
      await clock.advance(0);
      each();
      calls.push(seen.calls - before);
    }
    return calls;
  };
  return { connection, inner, seen, turns };
}

const LONG = new Uint8Array(1_200_000).fill(7);
const SHORT = Uint8Array.of(1, 2, 3);

async function piecesOf(...frames: Uint8Array[]): Promise<Uint8Array[]> {
  const { connection, inner, turns } = endOf();
  for (const frame of frames) connection.send(frame);
  await turns();
  return inner.sent;
}

test("a long frame is compressed and restored over several turns, and none overtakes it", async () => {
  const [sender, receiver] = [endOf(), endOf()];

  expect([sender.connection.send(LONG), sender.connection.send(SHORT)]).toEqual([true, true]);
  expect(sender.seen.calls).toBe(3);
  expect(await sender.turns()).toEqual([3, 3, 3, 3, 3, 2, 0]);
  const restored = await receiver.turns(() => receiver.inner.deliver(sender.inner.sent));

  expect(restored).toEqual([3, 3, 3, 3, 3, 3, 2, 0]);
  const [first, ...others] = receiver.seen.frames;
  expect([isSame(first, LONG), others]).toEqual([true, [SHORT]]);
});

test("a sender is asked to stop until its queue and the connection below have drained", async () => {
  const { connection, inner, seen, turns } = endOf();
  connection.send(LONG);

  expect([connection.send(LONG), seen.drained]).toEqual([false, 0]);
  await turns();
  expect([connection.bufferedBytes, seen.drained]).toEqual([0, 1]);

  inner.hasRoom = false;
  expect(connection.send(LONG)).toBe(false);
  await turns();
  expect(seen.drained).toBe(1);
  inner.handlers!.drained!();
  expect(seen.drained).toBe(2);
});

test.each([
  [undefined, 20],
  ["discard", 3],
] as const)("close(%s) lets %i pieces leave", async (mode, count) => {
  const { connection, inner, turns } = endOf();
  connection.send(LONG);

  connection.close(mode);
  await turns();

  expect([inner.sent.length, inner.isClosed]).toEqual([count, true]);
});

/** An end with another thread, which answers when the test says so. */
function threadedEnd() {
  const thread = handThread();
  const end = endOf({}, true, thread);
  const finish = async (): Promise<void> => {
    do await end.turns();
    while (thread.answer());
  };
  return { ...end, thread, finish };
}

test("another thread compresses long frames into the same pieces, and none overtakes them", async () => {
  const { connection, inner, seen, turns, finish } = threadedEnd();
  const frames = [LONG, SHORT, LONG.subarray(0, 2000), LONG.subarray(0, 40_000), LONG];

  expect(frames.map((frame) => connection.send(frame)).at(-1)).toBe(false);
  await turns();
  expect(inner.sent).toEqual([]);
  await finish();

  expect(inner.sent).toEqual(await piecesOf(...frames));
  expect([seen.calls, seen.drained, connection.bufferedBytes]).toEqual([1, 1, 0]);
});

test("what the other thread fails at is done on this one", async () => {
  const { connection, inner, seen, thread } = threadedEnd();
  connection.send(LONG.subarray(0, 40_000));

  thread.answer("failed");

  expect([inner.sent, seen.calls]).toEqual([await piecesOf(LONG.subarray(0, 40_000)), 1]);
});

test.each([
  [undefined, 20],
  ["discard", 0],
] as const)("close(%s) beside another thread lets %i pieces leave", async (mode, count) => {
  const { connection, inner, finish } = threadedEnd();
  connection.send(LONG);

  connection.close(mode);
  await finish();

  expect([inner.sent.length, inner.isClosed]).toEqual([count, true]);
});

test("nothing is restored until the plain length has its memory, nor while the owner pauses", async () => {
  const [memory, asked] = [Promise.withResolvers<void>(), [] as number[]];
  const announced = (bytes: number): Promise<void> => (asked.push(bytes), memory.promise);
  const { connection, inner, seen, turns } = endOf({ announced });
  const pieces = await piecesOf(LONG);
  const read = (): Promise<number[]> => turns(() => inner.deliver(pieces));

  await read();
  connection.resume();
  await read();
  expect([asked, seen.calls]).toEqual([[LONG.length], 0]);

  connection.pause();
  memory.resolve();
  await read();
  expect(seen.calls).toBe(1);

  connection.resume();
  await read();
  expect([asked, isSame(seen.frames[0], LONG)]).toEqual([[LONG.length], true]);
});

test("a receiver that reserves memory refuses a long frame without pieces", () => {
  const { inner, seen } = endOf({ announced: () => undefined });

  expect(inner.handlers!.announced!(100_000)).toBeInstanceOf(Promise);
  expect(seen.errors).toMatchObject([{ code: "CODEC_COMPRESSED" }]);
});

test("refused connections share no promise, which would keep them in memory", () => {
  const refuse = (): unknown =>
    endOf({ announced: () => undefined }).inner.handlers!.announced!(100_000);

  expect(refuse()).not.toBe(refuse());
});

test("a frame among the pieces of another one fails the connection, which delivers no more", async () => {
  const { inner, seen } = endOf();
  const [first] = await piecesOf(LONG);

  inner.deliver([SHORT, first!, SHORT, SHORT]);

  expect(seen).toMatchObject({ frames: [SHORT], errors: [{ code: "CODEC_COMPRESSED" }] });
});

test("before it has begun, it compresses and restores nothing", async () => {
  const { connection, inner, seen } = endOf({}, false);
  const [piece] = await piecesOf(new Uint8Array(2000));

  connection.send(LONG);
  inner.deliver([piece!]);

  expect([inner.sent[0] === LONG, seen.frames, seen.calls]).toEqual([true, [piece], 0]);
});

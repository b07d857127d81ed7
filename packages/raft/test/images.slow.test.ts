import { mkdtempSync, rmSync } from "node:fs";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Environment, sleep } from "@kvs/env";
import { createNodeEnvironment } from "@kvs/node";
import { afterEach, beforeEach, expect, test } from "vitest";

import {
  DiskSnapshotStore,
  type EntryBatch,
  type SnapshotStream,
  InProcessHub,
  lastIndexOf,
  type LogPoint,
  MemoryLogStore,
  type Message,
  MultiRaft,
  type RaftNode,
  type RaftTransport,
  type SnapshotStore,
  type StateMachine,
} from "../src/index.ts";
import { text } from "./counter.ts";
import { DriverWorld } from "./driver-world.ts";

const TIMEOUT_MS = 300_000;
const CHUNK_BYTES: number = 1 << 20;

/**
 * A state that nobody could hold in memory: `pieces` MiB that follow from the number of its commands. It is
 * durable by itself, as a storage engine is.
 */
class Vast implements StateMachine {
  readonly #pieces: number;
  #point: LogPoint | undefined;
  count = 0;
  restoredPieces = 0;
  /** The most that was seen of buffers outside of the heap, without garbage. It starts high, to save collections. */
  peakBytes = liveBytes() + 16 * CHUNK_BYTES;

  constructor(pieces: number) {
    this.#pieces = pieces;
  }

  apply(batch: EntryBatch, point: LogPoint): void {
    if (batch.kind === "command") this.count += lastIndexOf(batch) - batch.firstIndex + 1;
    this.#point = point;
  }

  *#image(count: number): Generator<Uint8Array, void, undefined> {
    const piece = new Uint8Array(CHUNK_BYTES); // one for all: whoever keeps it keeps the wrong bytes
    for (let at = 0; at < this.#pieces; at++) {
      piece.fill((count + at) & 0xff);
      new DataView(piece.buffer).setUint32(0, count, true);
      yield piece;
      this.look();
    }
  }

  snapshot(): SnapshotStream {
    return this.#image(this.count);
  }

  async restore(image: AsyncIterable<Uint8Array>, point: LogPoint): Promise<void> {
    let sizeBytes = 0;
    let count = 0;
    for await (const piece of image) {
      if (sizeBytes === 0) count = new DataView(piece.buffer, piece.byteOffset).getUint32(0, true);
      const at = Math.floor((sizeBytes + piece.length - 1) / CHUNK_BYTES);
      expect(piece.at(-1)).toBe((count + at) & 0xff);
      sizeBytes += piece.length;
      this.look();
    }
    expect(sizeBytes).toBe(this.#pieces * CHUNK_BYTES);
    this.restoredPieces += this.#pieces;
    this.count = count;
    this.#point = point;
  }

  durablePoint(): LogPoint | undefined {
    return this.#point;
  }

  look(): void {
    if (process.memoryUsage().arrayBuffers <= this.peakBytes) return;
    this.peakBytes = Math.max(this.peakBytes, liveBytes());
  }
}

setFlagsFromString("--expose-gc");
const collectGarbage = runInNewContext("gc") as () => void;

function liveBytes(): number {
  collectGarbage();
  collectGarbage(); // another thread frees dead buffers, and only the next collection waits for it
  return process.memoryUsage().arrayBuffers;
}

let folder = "";
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "kvs-images-"));
});
afterEach(() => {
  rmSync(folder, { recursive: true, force: true });
});

interface PairOptions {
  readonly pieces: number;
  /** What becomes of a message between the two. */
  readonly passes?: (message: Message) => boolean;
  readonly storeOf?: (self: number, store: SnapshotStore) => SnapshotStore;
}

/** A voter, and a learner that comes when the voter's log is cut. */
class Pair {
  readonly #options: PairOptions;
  readonly #environment: Environment = createNodeEnvironment({ root: folder });
  readonly #hub = new InProcessHub();
  readonly #rafts: MultiRaft[] = [];
  readonly machines = new Map<number, Vast>();

  constructor(options: PairOptions) {
    this.#options = options;
  }

  async open(self: number): Promise<RaftNode> {
    const { pieces, passes = () => true, storeOf = (_, store) => store } = this.#options;
    const transport = this.#hub.transport(this.#environment, self);
    const lossy: RaftTransport = {
      start: (handlers) => transport.start(handlers),
      send: (to, messages) => transport.send(to, messages.filter(passes)),
      close: () => transport.close(),
    };
    const raft = new MultiRaft(this.#environment, { self, transport: lossy });
    this.#rafts.push(raft);
    const machine = new Vast(pieces);
    this.machines.set(self, machine);
    const store = new DiskSnapshotStore(this.#environment, `image-${self}`);
    return await raft.open({
      group: 1,
      log: new MemoryLogStore({ incoming: [1], learners: [2] }),
      machine,
      snapshots: storeOf(self, store),
      snapshotEntries: 20,
      keptEntries: 0,
      settings: { snapshotRetryTicks: 3 },
    });
  }

  async until(isReached: () => boolean): Promise<void> {
    while (!isReached()) await sleep(this.#environment.clock, 2);
  }

  /** The voter leads, and has cut off what the learner lacks. */
  async begin(): Promise<RaftNode> {
    const node = await this.open(1);
    await this.until(() => node.role === "leader");
    for (let at = 0; at < 50; at++) await node.propose(text("a"));
    await this.until(() => node.core.state.log.baseIndex > 20);
    return node;
  }

  async close(): Promise<void> {
    for (const raft of this.#rafts) await raft.close();
  }
}

test(
  "an image that is larger than the memory allowed is made, sent and taken in, while writes go on",
  async () => {
    const pair = new Pair({ pieces: 48 });
    const leader = await pair.begin();
    const [one, baseBytes] = [pair.machines.get(1)!, process.memoryUsage().arrayBuffers];
    const follower = await pair.open(2);
    const two = pair.machines.get(2)!;
    let written = 0;
    while (two.restoredPieces === 0 || follower.appliedIndex < leader.appliedIndex) {
      await leader.propose(text("b"));
      written++;
    }

    expect(written).toBeGreaterThan(50);
    expect(two.restoredPieces % 48).toBe(0); // a slow one may be sent a second image
    await pair.until(() => two.count === one.count);
    expect(Math.max(one.peakBytes, two.peakBytes) - baseBytes).toBeLessThan(24 * CHUNK_BYTES);
    await pair.close();
  },
  TIMEOUT_MS,
);

test(
  "an image of which pieces are lost on the way goes on where the peer stands",
  async () => {
    let sent = 0;
    let appended = 0;
    const pair = new Pair({
      pieces: 4,
      passes: (message) => message.type !== "snapshot-request" || ++sent % 3 !== 0,
      storeOf: (self, store) => {
        if (self === 1) return store;
        return {
          load: () => store.load(),
          clear: () => store.clear(),
          draft: async (name) => {
            const draft = await store.draft(name);
            const append = draft.append.bind(draft);
            draft.append = (bytes) => {
              appended += bytes.length;
              return append(bytes);
            };
            return draft;
          },
        };
      },
    });
    const leader = await pair.begin();
    const follower = await pair.open(2);
    await pair.until(() => follower.appliedIndex === leader.appliedIndex);

    expect(appended).toBe(4 * CHUNK_BYTES);
    await pair.close();
  },
  TIMEOUT_MS,
);

test(
  "an image that rotted on the leader's disk is refused, and another one is made",
  async () => {
    let images = 0;
    const pair = new Pair({
      pieces: 2,
      storeOf: (self, store) => {
        if (self === 2) return store;
        return {
          load: () => store.load(),
          clear: () => store.clear(),
          draft: async (name) => {
            const draft = await store.draft(name);
            const save = draft.save.bind(draft);
            draft.save = async (point) => {
              const image = await save(point);
              const isRotten = ++images === 1;
              const read = image.read.bind(image);
              image.read = async (offset, length) => {
                const bytes = await read(offset, length);
                if (isRotten && offset === 0) bytes![7]! ^= 1;
                return bytes;
              };
              return image;
            };
            return draft;
          },
        };
      },
    });
    const leader = await pair.begin();
    const follower = await pair.open(2);
    await pair.until(() => follower.appliedIndex === leader.appliedIndex);

    expect(images).toBe(2);
    expect(pair.machines.get(2)!.restoredPieces).toBe(2);
    await pair.close();
  },
  TIMEOUT_MS,
);

test("a peer that is sent an image slowly catches up, however often the log is cut", async () => {
  const settings = { snapshotChunkBytes: 100, inflightMessagesMax: 1, messageMaxBytes: 1 };
  const world = new DriverWorld({
    seed: 3,
    nodes: 3,
    settings,
    snapshotEntries: 10,
    keptEntries: 0,
  });
  await world.runUntil("a leader", () => world.leader !== undefined);
  const away = (world.leader!.id % 3) + 1;
  world.crash(away);
  let count = 0;
  const write = async (forMs: number): Promise<void> => {
    for (let left = forMs; left > 0; left -= 10) {
      for (let at = 0; at < 3; at++) world.propose(`item ${count++}`);
      await world.run(10);
    }
  };
  await write(500);
  world.restart(away);
  await world.runUntil("it is back", () => world.members.has(away));
  await write(3000);

  const { node } = world.members.get(away)!;
  expect(world.leader!.node.appliedIndex - node.appliedIndex).toBeLessThan(50);
  expect(world.violations).toEqual([]);
});

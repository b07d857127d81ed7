import { type Environment, sleep } from "@kvs/env";
import { Simulation } from "@kvs/sim";
import { expect, test } from "vitest";

import { DEFAULT_SETTINGS, type RaftSettings } from "../src/core/raft-options.ts";
import { MemorySnapshotStore } from "../src/driver/snapshot-store.ts";
import {
  MemoryLogStore,
  type Message,
  MultiRaft,
  NetworkTransport,
  type RaftTransport,
  gatherSnapshot,
} from "../src/index.ts";
import { text } from "./counter.ts";

const MB = 1_000_000;
const { snapshotChunkBytes, inflightMaxBytes } = DEFAULT_SETTINGS;

interface TransferOptions {
  readonly sizeBytes: number;
  readonly roundTripMs: number;
  /** Default: no limit. */
  readonly bytesPerSecond?: number;
  /** The chance that a frame is lost, that it is repeated, and that it is overtaken. */
  readonly faultProbability?: number;
  readonly settings?: Partial<RaftSettings>;
  /** Called for each chunk that the leader sends. */
  readonly onChunk?: (simulation: Simulation, offset: number) => void;
}

interface TransferResult {
  /** From the first chunk until the learner restores its state, in simulated time. */
  readonly bytesPerSecond: number;
  readonly sentBytes: number;
  /** The most bytes that were sent and not acknowledged. */
  readonly inflightBytes: number;
  /** The longest time that a heartbeat took to reach the learner. */
  readonly heartbeatMs: number;
}

test("a snapshot travels at more than 26 MB/s over a link of 100 ms, within its window", async () => {
  const result = await transfer({ sizeBytes: 48 * MB, roundTripMs: 100 });

  expect(result.bytesPerSecond).toBeGreaterThan(26 * MB);
  expect(result.inflightBytes).toBe(inflightMaxBytes);
  expect(result.sentBytes).toBe(48 * MB);
});

test.each([
  { maxChunks: 4.5, chunks: 4 },
  { maxChunks: 0.5, chunks: 1 },
])(
  "with an inflightMaxBytes of $maxChunks chunks, the window of a snapshot holds $chunks",
  async ({ maxChunks, chunks }) => {
    const settings = { inflightMaxBytes: maxChunks * snapshotChunkBytes };

    const result = await transfer({ sizeBytes: 4 * MB, roundTripMs: 100, settings });

    expect(result.inflightBytes).toBe(chunks * snapshotChunkBytes);
  },
);

test.each([
  { bytesPerSecond: MB / 2, roundTripMs: 2 },
  { bytesPerSecond: MB, roundTripMs: 100 },
  { bytesPerSecond: 4 * MB, roundTripMs: 100 },
  { bytesPerSecond: MB, roundTripMs: 400 },
])(
  "a snapshot fills a link of $bytesPerSecond B/s and $roundTripMs ms, and heartbeats wait little",
  async (link) => {
    const sizeBytes = 8 * link.bytesPerSecond;

    const result = await transfer({ ...link, sizeBytes });

    const chunkMs = (1000 * snapshotChunkBytes) / link.bytesPerSecond;
    expect(result.bytesPerSecond).toBeGreaterThan(0.75 * link.bytesPerSecond);
    expect(result.heartbeatMs).toBeLessThan(link.roundTripMs / 2 + 150 + 2 * chunkMs);
    expect(result.sentBytes).toBeLessThanOrEqual(sizeBytes + snapshotChunkBytes);
  },
);

test("a snapshot arrives whole although frames are lost, repeated and reordered", async () => {
  const result = await transfer({ sizeBytes: 8 * MB, roundTripMs: 20, faultProbability: 0.05 });

  expect(result.sentBytes).toBeGreaterThan(8 * MB);
  expect(result.sentBytes).toBeLessThan(32 * MB);
});

test("a learner that restarts with many chunks in flight gets the snapshot from its start", async () => {
  let hasRestarted = false;
  const onChunk = (simulation: Simulation, offset: number): void => {
    if (hasRestarted || offset < 6 * MB) return;
    hasRestarted = true;
    simulation.host("n2").kill();
    simulation.host("n2").restart();
  };

  const result = await transfer({ sizeBytes: 8 * MB, roundTripMs: 100, onChunk });

  expect(result.sentBytes).toBeGreaterThan(14 * MB);
  expect(result.sentBytes).toBeLessThanOrEqual(16 * MB);
});

/** Node 1 leads and has compacted its log. Node 2 is a learner that needs the snapshot. */
async function transfer(options: TransferOptions): Promise<TransferResult> {
  const { sizeBytes, roundTripMs, bytesPerSecond = 0, faultProbability = 0, onChunk } = options;
  const simulation = new Simulation({ seed: 1, knobs: { windowBytes: 32 << 20 } });
  const state = new Uint8Array(sizeBytes);
  for (let at = 0; at < sizeBytes; at += 1001) state[at] = at % 251;
  const nowMs = (): number => simulation.result().simulatedSeconds * 1000;
  const result = { bytesPerSecond: 0, sentBytes: 0, inflightBytes: 0, heartbeatMs: 0 };
  const heartbeatsSentMs = new Map<number, number>();
  let startMs: number | undefined;
  let ackedBytes = 0;
  let restored: Uint8Array | undefined;
  let isCompacted = false;

  const onSent = (message: Message): void => {
    if (message.type === "heartbeat-request") heartbeatsSentMs.set(message.round, nowMs());
    if (message.type !== "snapshot-request" || message.data.length === 0) return;
    const { offset, data } = message;
    startMs ??= nowMs();
    result.sentBytes += data.length;
    result.inflightBytes = Math.max(result.inflightBytes, offset + data.length - ackedBytes);
    onChunk?.(simulation, offset);
  };
  const onReceived = (message: Message): void => {
    if (message.type === "snapshot-response") ackedBytes = message.offset;
    if (message.type !== "heartbeat-request" || startMs === undefined) return;
    const sentMs = heartbeatsSentMs.get(message.round)!;
    if (sentMs >= startMs) result.heartbeatMs = Math.max(result.heartbeatMs, nowMs() - sentMs);
  };
  for (const self of [1, 2]) {
    simulation.addHost(`n${self}`, {
      main: async (environment) => {
        if (self === 2) await until(environment, () => isCompacted);
        const transport = await NetworkTransport.open(environment, {
          self,
          cluster: 7,
          host: `n${self}`,
          port: 7000,
          addressOf: (node) => `ws://n${node}:7000/`,
          silenceMs: 2000,
        });
        const raft = new MultiRaft(environment, {
          self,
          transport: observed(transport, onSent, onReceived),
        });
        const node = await raft.open({
          group: 1,
          log: new MemoryLogStore({ incoming: [1], learners: [2] }),
          snapshots: new MemorySnapshotStore(),
          keptEntries: 0,
          settings: options.settings ?? {},
          machine: {
            apply: () => undefined,
            snapshot: () => [state],
            restore: async (chunks) => {
              result.bytesPerSecond = (1000 * sizeBytes) / (nowMs() - startMs!);
              restored = await gatherSnapshot(chunks);
            },
          },
        });
        if (self === 2) return;
        await until(environment, () => node.role === "leader");
        await node.propose(text("a"));
        await sleep(environment.clock, 1000); // the log is kept for a peer that may still respond
        await node.snapshot();
        isCompacted = true;
      },
    });
  }
  simulation.network.configure({
    delayMinMs: roundTripMs / 2,
    bandwidthBytesPerSecond: bytesPerSecond,
    dropProbability: faultProbability,
    duplicateProbability: faultProbability,
    reorderProbability: faultProbability,
  });

  await simulation.run({ until: () => restored !== undefined, untilMs: 120_000 });

  expect(restored !== undefined && Buffer.compare(restored, state)).toBe(0);
  return result;
}

async function until({ clock }: Environment, isReached: () => boolean): Promise<void> {
  while (!isReached()) await sleep(clock, 10);
}

function observed(
  transport: RaftTransport,
  onSent: (message: Message) => void,
  onReceived: (message: Message) => void,
): RaftTransport {
  return {
    start: (handlers) =>
      transport.start({
        ...handlers,
        received: (messages) => {
          for (const message of messages) onReceived(message);
          handlers.received(messages);
        },
      }),
    send: (to, messages) => {
      for (const message of messages) onSent(message);
      transport.send(to, messages);
    },
    close: () => transport.close(),
  };
}

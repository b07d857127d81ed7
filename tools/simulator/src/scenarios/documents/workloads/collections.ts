import { type Random, pick } from "@kvs/env/internal";
import { type Collection, type Database, type RetryOptions } from "@kvs/protocol";
import { type ClusterClient } from "../../cluster/cluster-client.ts";

export type Documents = Collection<Record<string, unknown>, unknown>;

/** Rare tries of a transaction end within this time, so that a run ends. */
const DEADLINE_MS_MAX = 2000;

/** A collection of a database or of a transaction. */
export function collectionOf(within: Pick<Database, "collection">, name: string): Documents {
  return within.collection(name);
}

/** A transaction of any level and mode. */
export function drawTransaction({ random, knobs }: ClusterClient): RetryOptions {
  return {
    isolation: pick(random, ["read-committed", "snapshot", "serializable"] as const),
    mode: pick(random, ["pessimistic", "optimistic"] as const),
    deadlineMs: Math.min(knobs.timeoutMs, DEADLINE_MS_MAX),
  };
}

/** From 1 to `most` of something. */
export function drawSome<T>(random: Random, most: number, draw: () => T): T[] {
  return Array.from({ length: 1 + random.below(most) }, draw);
}

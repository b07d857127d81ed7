import { Timestamp } from "@kvs/codec";

/** So many versions, and so many of MongoDB's times, lie in a millisecond: docs/formats/changes.md. */
export const VERSIONS_PER_MS = 4096;

/** The first time of a millisecond, as `operationTime` and `$$CLUSTER_TIME` give it. */
export function clusterTimeOf(wallMs: number): Timestamp {
  const increment = 1 + Math.floor(wallMs % 1000) * VERSIONS_PER_MS;
  return new Timestamp(Math.floor(wallMs / 1000) >>> 0, increment);
}

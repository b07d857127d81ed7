import { Timestamp } from "@kvs/codec";

/** So many versions, and so many of MongoDB's times, lie in a millisecond: docs/formats/changes.md. */
export const VERSIONS_PER_MS = 4096;
/** Versions count from 2025 on. */
export const FIRST_VERSION_MS = 1_735_689_600_000;

/** The `clusterTime` of the events of a commit, and the `operationTime` of its write. */
export function clusterTimeOfVersion(version: number): Timestamp {
  const perSecond = 1000 * VERSIONS_PER_MS;
  const seconds = FIRST_VERSION_MS / 1000 + Math.floor(version / perSecond);
  return new Timestamp(seconds, 1 + (version % perSecond));
}

/** The first time of a millisecond, as `operationTime` and `$$CLUSTER_TIME` give it. */
export function clusterTimeOf(wallMs: number): Timestamp {
  const increment = 1 + Math.floor(wallMs % 1000) * VERSIONS_PER_MS;
  return new Timestamp(Math.floor(wallMs / 1000) >>> 0, increment);
}

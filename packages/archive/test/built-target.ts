/**
 * A target whose objects are written by hand, for tests of the readers that need no database. In timeline T, segment N has
 * the commits at 1000 T + 10 N + 5 and at 1000 T + 10 N + 10 milliseconds after `START_MS`.
 */
import { type Environment, type KeyProvider, createRandom } from "@kvs/env";
import { InstantWorld, SimStorage } from "@kvs/sim/internal";
import { type Timestamp, timestampFromMs, timestampToMs } from "@kvs/txn/internal";
import { type Manifest, backupIdOf, encodeSegment, nameOf } from "../src/layout.ts";
import { type ObjectOrigin } from "../src/object-format.ts";
import { TargetClient } from "../src/target-client.ts";
import { MemoryObjectStore } from "../src/testing/index.ts";

export const START_MS: number = timestampToMs(0);
export const WRITER_ID = "00000000000000aa";

export interface TimelinePlan {
  readonly segments: number;
  /** The first and last segment of each full backup, which has two parts and ends with that last segment. */
  readonly backups: readonly (readonly [first: number, last: number])[];
  /** The times of the hashes. */
  readonly hashes?: readonly number[];
  readonly isEnded?: boolean;
  readonly notBeforeMs?: number;
  readonly keyProvider?: KeyProvider;
}

/** Its full backups end at 1020 and 1060 ms, and its log at 1080 ms. */
export const TWO_BACKUPS: TimelinePlan = {
  segments: 8,
  backups: [
    [1, 1],
    [4, 5],
  ],
};

export function segments(...numbers: number[]): string[] {
  return numbers.map((segment) => segmentName(segment));
}

/** Runs a body with these timelines, which are numbered from 1. */
export function withTarget<T>(
  plans: readonly TimelinePlan[],
  body: (built: BuiltTarget) => Promise<T>,
): Promise<T> {
  const storage = new SimStorage({ random: createRandom(1) });
  return new InstantWorld(storage, { limitMs: 3_600_000 }).run(async (environment) => {
    const built = new BuiltTarget(environment);
    for (const [at, plan] of plans.entries()) await built.addTimeline(at + 1, plan);
    return body(built);
  });
}

export function versionAt(ms: number): Timestamp {
  return timestampFromMs(START_MS + ms);
}

export function msOf(version: Timestamp): number {
  return timestampToMs(version) - START_MS;
}

export function originOf(timeline: number): ObjectOrigin {
  return { timelineId: String(timeline).padStart(16, "0"), writerId: WRITER_ID };
}

export function segmentName(segment: number, timeline = 1): string {
  return nameOf("log", timeline, segment);
}

/** The manifest of the full backup that begins with this segment. */
export function manifestName(first: number, timeline = 1): string {
  return nameOf("manifests", timeline, backupIdOf(1000 * timeline + 10 * first, WRITER_ID));
}

export function partName(first: number, part: number, timeline = 1): string {
  return nameOf("parts", timeline, manifestName(first, timeline).split("/")[2]!, part);
}

export class BuiltTarget {
  readonly environment: Environment;
  readonly target: MemoryObjectStore;
  readonly client: TargetClient;

  constructor(environment: Environment) {
    this.environment = environment;
    this.target = new MemoryObjectStore(environment);
    this.client = new TargetClient(environment, { target: this.target });
  }

  names(prefix: string): string[] {
    return [...this.target.objects.keys()].filter((name) => name.startsWith(prefix)).toSorted();
  }

  remove(...names: readonly string[]): void {
    for (const name of names)
      if (!this.target.objects.delete(name)) throw new Error(`there is no ${name}`);
  }

  async addTimeline(timeline: number, plan: TimelinePlan): Promise<void> {
    const { keyProvider, notBeforeMs = 0 } = plan;
    const client = new TargetClient(this.environment, { target: this.target, keyProvider });
    const origin = originOf(timeline);
    await client.createTimeline(timeline, origin, {
      reason: "first",
      isEncrypted: keyProvider !== undefined,
      startTs: versionAt(1000 * timeline),
      notBeforeTs: versionAt(notBeforeMs),
    });
    for (let at = 0; at < plan.segments; at++) await this.addSegment(at, timeline, client);
    if (plan.isEnded === true)
      await client.createEndMarker(segmentName(plan.segments, timeline), origin);
    for (const [first, last] of plan.backups)
      await this.addBackup([first, last], { timeline, notBeforeMs, client });
    for (const ms of plan.hashes ?? [])
      await client.createRecord(nameOf("hashes", timeline, versionAt(ms)), origin, {});
  }

  async addSegment(segment: number, timeline = 1, client = this.client): Promise<void> {
    const startMs = 1000 * timeline + 10 * segment;
    const commits = [5, 10].map((ms) => ({
      timestamp: versionAt(startMs + ms),
      batch: Uint8Array.of(segment),
    }));
    const previousTs = versionAt(startMs);
    const content = encodeSegment({ previousTs, format: 1 + segment, deletions: [], commits });
    await client.create(segmentName(segment, timeline), originOf(timeline), content);
  }

  async addBackup(
    [firstSegment, lastSegment]: readonly [number, number],
    { timeline = 1, notBeforeMs = 0, client = this.client } = {},
  ): Promise<void> {
    const origin = originOf(timeline);
    const endMs = 1000 * timeline + 10 * (lastSegment + 1);
    for (const part of [0, 1]) {
      const name = partName(firstSegment, part, timeline);
      await client.create(name, origin, Uint8Array.of(firstSegment));
    }
    await client.createRecord(manifestName(firstSegment, timeline), origin, {
      version: versionAt(endMs),
      notBeforeTs: versionAt(notBeforeMs),
      firstSegment,
      lastSegment,
      parts: 2,
      bytes: 2,
      storedBytes: 99,
      completedMs: START_MS + endMs,
    } satisfies Manifest);
  }
}

/** What the processes of a run of the model differ in from production, so that a few dozen documents reach every state. */
import { type Clock, type Environment, createRandom, pick, sleep } from "@kvs/env/internal";
import { type Store } from "@kvs/txn";
import { type ClusterNotes } from "../cluster/cluster-notes.ts";
import { auditIndexes } from "../documents/audit-indexes.ts";

const AUDIT_EVERY_MS = 800;
/** Each threshold has one of these values for a whole run. */
const SMALL_COUNTS = [1, 2, 3, 7, Infinity];
const SMALL_BYTES = [500, 3000, Infinity];
const WINDOWS_MS = [0, 100, 1000, 600_000, 600_000, 600_000, 600_000, 600_000];

/** Most runs pack a few documents at a time, build indexes in short slices, and have low thresholds. A site of `buggify` is seldom on by itself. */
export function withSmallThresholds(environment: Environment, seed: number): Environment {
  const { hooks } = environment;
  const isOn = (name: string, share: number): boolean =>
    createRandom(seed).split(name).chance(share);
  const sites = new Map([
    ["query.tiny-packs", isOn("packs", 0.9)],
    ["query.short-slices", isOn("slices", 0.6)],
  ]);
  return {
    ...environment,
    hooks: {
      ...hooks,
      buggify: (site) => sites.get(site) === true || hooks.buggify(site),
      threshold(name, usual) {
        const small = pick(
          createRandom(seed).split(name),
          name.endsWith("Bytes") ? SMALL_BYTES : SMALL_COUNTS,
        );
        return Math.min(usual, small);
      },
    },
  };
}

/**
 * Each process keeps a window of history of its own.
 *
 * @param mayBeOff False where the past must be reached, and a leader without history could lead for the whole run.
 */
export function drawHistoryMs({ random }: Environment, mayBeOff = true): number {
  return Math.max(pick(random, WINDOWS_MS), mayBeOff ? 0 : WINDOWS_MS[1]!);
}

/**
 * Compares the rows of a store's indexes with its documents again and again. A search ranks vectors by their documents, so
 * only this shows a stale one before the next write of that document hides it.
 */
export async function auditRepeatedly(
  clock: Clock,
  notes: ClusterNotes,
  { storeNow, isBusy }: { readonly storeNow: () => Store; readonly isBusy: () => boolean },
): Promise<void> {
  for (await sleep(clock, AUDIT_EVERY_MS); isBusy(); await sleep(clock, AUDIT_EVERY_MS))
    await auditIndexes(storeNow(), notes, true);
}

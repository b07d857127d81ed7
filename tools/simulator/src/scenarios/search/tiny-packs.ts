import { type Clock, type Environment, sleep } from "@kvs/env";
import { type Store } from "@kvs/txn";
import { type ClusterNotes } from "../cluster/cluster-notes.ts";
import { auditIndexes } from "../documents/audit-indexes.ts";

const AUDIT_EVERY_MS = 400;

/** With these hooks, a few dozen documents take many packings, merges and splits. A site of `buggify` is seldom on by itself. */
export function withTinyPacks(environment: Environment): Environment {
  const { hooks } = environment;
  return {
    ...environment,
    hooks: {
      buggify: (site) => site === "query.tiny-packs" || hooks.buggify(site),
      probe: (state) => hooks.probe(state),
      hasMutant: (mutant) => hooks.hasMutant(mutant),
    },
  };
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

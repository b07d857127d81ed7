/**
 * Raises all document versions of a store that may have lost commits: after a restore, a recovery
 * from one node or a forced promotion. The lost commits issued versions that callers may still
 * hold, and the store cannot know which.
 *
 * 1. The new floor is the current time as a commit timestamp. That grows by four million a second,
 *    so it is also above the versions that followed an earlier restore of the same backup.
 * 2. Each collection gets a `versionBase`, as in a rename, so no document is rewritten. Names
 *    without a space take the floor from `STORE_FLOOR_ROW` when they get one.
 * 3. The commits precede the engine, so they wait for no lock of a prepared transaction.
 * 4. Each of the commits writes `STORE_FLOOR_ROW`, and only the last one says that it is complete.
 *    A repetition after a crash raises the versions again, which is harmless.
 */
import { ByteWriter, type DocumentObject, decodeKey, encodeDocument } from "@kvs/codec/internal";
import { type Environment, TurnBudget } from "@kvs/env/internal";
import {
  type Mutation,
  type Timestamp,
  appendAndWait,
  encodeBatch,
  removeTree,
  rollbackPath,
  timestampFromMs,
} from "@kvs/txn/internal";
import { readListed } from "../../indexes/space-list.ts";
import {
  STORE_FLOOR_ROW,
  type StoreFloor,
  storeFloorIn,
  versionsAbove,
} from "../../indexes/version-floors.ts";
import { SPACE_LIST, keyOfRow, rowRange } from "../../rows/rows.ts";
import type { EngineDependencies } from "../database-engine.ts";

/** The collections in one commit. Their entries take less than a megabyte. */
const BATCH_COLLECTIONS = 1000;

export interface RollbackOptions extends Pick<EngineDependencies, "rows" | "log"> {
  /** The store's directory, in which a restore or a recovery leaves the file `rollbackPath`. */
  readonly path: string;
  /** The last commit before the forced promotion that founded this cluster, if one did. */
  readonly forcedForkTs?: Timestamp | undefined;
}

/**
 * Raises the versions if the store has gone back since they were last raised. Call it before an
 * engine that writes is opened.
 *
 * @throws {KvsError} as any write.
 */
export async function raiseVersionsAfterRollback(
  environment: Environment,
  options: RollbackOptions,
): Promise<void> {
  const { disk } = environment;
  const { rows, path, forcedForkTs } = options;
  if ((await disk.stat(rollbackPath(path))) !== undefined) {
    await raiseVersions(environment, options);
    await removeTree(disk, rollbackPath(path));
    await disk.syncDirectory(path);
  } else if (forcedForkTs !== undefined) {
    const row = await rows.read(STORE_FLOOR_ROW);
    const isRaised =
      row !== undefined && row.version > forcedForkTs && storeFloorIn(row).isComplete;
    if (!isRaised) await raiseVersions(environment, options);
  }
}

async function raiseVersions(
  { clock }: Environment,
  { rows, log }: RollbackOptions,
): Promise<void> {
  const floor = Math.max(timestampFromMs(clock.wallMs()), rows.publishedTs);
  const entries: Mutation[] = [];
  const commit = async (isComplete: boolean): Promise<void> => {
    const value = encodeDocument({ floor, isComplete } satisfies StoreFloor);
    const batch = new ByteWriter();
    encodeBatch(batch, [...entries.splice(0), { type: "put", key: STORE_FLOOR_ROW, value }]);
    await appendAndWait(log, batch.view());
  };
  for await (const row of rows.scan(rowRange(SPACE_LIST, undefined, undefined))) {
    await TurnBudget.of(clock).wait();
    const parts = decodeKey(keyOfRow(row.key));
    if (!Array.isArray(parts) || parts[1] !== "collection") continue;
    const listed = readListed(row);
    if (listed.space === undefined) continue;
    const raised = { ...listed, ...versionsAbove(floor, listed) };
    entries.push({ type: "put", key: row.key, value: encodeDocument(raised as DocumentObject) });
    if (entries.length === BATCH_COLLECTIONS) await commit(false);
  }
  await commit(true);
}

import type { DocumentValue } from "@kvs/codec";
import { isKvsError, KvsError } from "@kvs/env";
import type { FindQuery } from "./cursor.ts";
import type { Modification, ModifyAnswer } from "./modify.ts";

/** Documents of one commit. A part that is too large all the same is halved. */
const PART_DOCUMENTS = 1000;

export interface PartsTarget {
  /** The exact `_id`s of the documents that a query finds, as of one moment. */
  ids(query: FindQuery): AsyncIterable<DocumentValue>;
  modify(operation: Modification): Promise<ModifyAnswer>;
}

/**
 * Executes a write of many documents in several commits. It takes the documents that match at the start, and writes each
 * at most once, if it still matches then.
 *
 * @throws {KvsError} of the part that failed, with the outcome `applied` if parts before it were committed.
 */
export async function modifyInParts(
  target: PartsTarget,
  operation: Modification & { readonly query: FindQuery },
): Promise<ModifyAnswer> {
  const total = { matched: 0, modified: 0, deleted: 0 };
  const { filter, hint: _hint, ...query } = operation.query;
  // Under a collation, `$in` also finds the ids that equal one of a part. Sorted, they follow its last: leave them out.
  const isCollated = query.collation !== undefined;
  let written: readonly DocumentValue[] = [];
  const write = async (ids: readonly DocumentValue[]): Promise<void> => {
    try {
      const _id = isCollated ? { $in: ids, $nin: written } : { $in: ids };
      const part = { ...query, filter: { $and: [{ _id }, filter] } };
      const answer = await target.modify({ ...operation, query: part, upsert: false });
      for (const name of ["matched", "modified", "deleted"] as const)
        total[name] += answer[name] ?? 0;
      written = ids.slice(-1);
    } catch (error) {
      if (!isKvsError(error, "TXN_TOO_LARGE") || ids.length === 1) throw error;
      await write(ids.slice(0, ids.length >> 1));
      await write(ids.slice(ids.length >> 1));
    }
  };
  try {
    const ids: DocumentValue[] = [];
    let count = 0;
    const whole: FindQuery = operation.query;
    const finding: FindQuery = isCollated ? { ...whole, sort: { _id: 1 } } : whole;
    for await (const id of target.ids(finding)) {
      ids.push(id);
      if (++count % PART_DOCUMENTS === 0) await write(ids.splice(0));
    }
    if (count === 0) return await target.modify(operation); // it checks the update, or upserts
    if (ids.length > 0) await write(ids);
    return total;
  } catch (error) {
    throw afterParts(error, total.modified + total.deleted);
  }
}

/** The error of a write of which `written` documents were committed before. */
export function afterParts(error: unknown, written: number): unknown {
  if (written === 0 || !isKvsError(error)) return error;
  const { code, message, details } = error;
  const text = `${message.replace(`${code}: `, "")}. ${written} documents were written before, and stay so`;
  const outcome = error.outcome === "unknown" ? "unknown" : "applied";
  return new KvsError(code, text, { outcome, cause: error, details: { ...details, written } });
}

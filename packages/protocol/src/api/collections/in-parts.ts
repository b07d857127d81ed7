import type { DocumentValue } from "@kvs/codec";
import { isKvsError, KvsError } from "@kvs/env";
import type { FindQuery } from "../../data/query-spelling.ts";
import type { Atomicity, Modification, ModifyAnswer } from "../../requests/modify.ts";

/** Documents of one commit. A part that is too large all the same is halved. */
const PART_DOCUMENTS = 1000;
/** One long document at the head of a list must not give each of the others a commit of its own. */
const CUTS_MAX = 64;

export interface PartsTarget {
  /** The exact `_id`s of the documents that a query finds, as of one moment. */
  ids(query: FindQuery): AsyncIterable<DocumentValue>;
  /** Whether the collection is a time series, or may be one. */
  mayBeSeries?(): Promise<boolean>;
  /** @param atomicity `document` if the operation is cut when it is refused. */
  modify(operation: Modification, atomicity?: Atomicity): Promise<ModifyAnswer>;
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
  // `$in` also finds the ids that equal one of a part: under a collation, and in a time series, whose points may share
  // theirs. Sorted, they follow the part's last id, so the next part leaves that one out. A point cannot be deleted twice.
  const hasEqualIds =
    query.collation !== undefined ||
    (operation.type !== "delete" && (await target.mayBeSeries?.()) === true);
  let written: readonly DocumentValue[] = [];
  const write = async (ids: readonly DocumentValue[]): Promise<void> => {
    try {
      const _id = hasEqualIds ? { $in: ids, $nin: written } : { $in: ids };
      const part = { ...query, filter: { $and: [{ _id }, filter] } };
      const atomicity = ids.length > 1 ? "document" : undefined;
      const answer = await target.modify({ ...operation, query: part, upsert: false }, atomicity);
      for (const name of ["matched", "modified", "deleted"] as const)
        total[name] += answer[name] ?? 0;
      written = ids.slice(-1);
    } catch (error) {
      const ends = cutsAfter(error, ids.length);
      if (ends === undefined) throw error;
      for (const [at, end] of ends.entries()) await write(ids.slice(ends[at - 1], end));
    }
  };
  try {
    const ids: DocumentValue[] = [];
    let count = 0;
    const whole: FindQuery = operation.query;
    const finding: FindQuery = hasEqualIds ? { ...whole, sort: { _id: 1 } } : whole;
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

/**
 * Where to cut a list that was refused as too large for one commit: the end of each shorter part. The cuts depend on the
 * error and the length alone. `undefined` for any other error, and for a list of one.
 */
export function cutsAfter(error: unknown, length: number): number[] | undefined {
  if (length < 2 || !isKvsError(error, "TXN_TOO_LARGE") || error.outcome !== "none")
    return undefined;
  // Somewhat fewer than did fit, for the next ones may be larger.
  const wanted = Math.floor(0.8 * Number(error.details["fitting"] ?? Infinity));
  const size = Math.min(Math.max(wanted, Math.ceil(length / CUTS_MAX)), Math.ceil(length / 2));
  return Array.from({ length: Math.ceil(length / size) }, (_, at) =>
    Math.min((at + 1) * size, length),
  );
}

/** The error of a write of which `written` documents were committed before. */
export function afterParts(error: unknown, written: number): unknown {
  if (written === 0 || !isKvsError(error)) return error;
  const { code, message, details, cause } = error;
  // The part that has failed may have had parts of its own.
  if (typeof details["written"] === "number")
    return afterParts(cause, written + details["written"]);
  const text = `${message.replace(`${code}: `, "")}. ${written} documents were already written and were not rolled back`;
  const outcome = error.outcome === "unknown" ? "unknown" : "applied";
  return new KvsError(code, text, { outcome, cause: error, details: { ...details, written } });
}

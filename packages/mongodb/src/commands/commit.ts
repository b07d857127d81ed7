/**
 * Commits the statements of a write. MongoDB promises no atomicity beyond one document, and takes lists and changes of
 * any size. So outside a transaction:
 *
 * 1. A long list is cut into parts, each one commit. The cuts depend on the command alone, and each part has a session
 *    row of its own: every copy of a retryable write finds the same parts, and executes those that are not done.
 * 2. A write that is not retryable is cut further if it turns out too large, down to some of the documents of one
 *    `updateMany` or `deleteMany`. Drivers never repeat these two.
 * 3. An error after the first commit has the outcome `applied` or `unknown`.
 */
import { type DocumentValue, type Turns, concatBytes, encodeUtf8 } from "@kvs/codec";
import { type KvsError, isKvsError } from "@kvs/env";
import {
  type Encoded,
  type FindQuery,
  type Modification,
  type ModifyAnswer,
  type ModifyRequest,
  OpenBatches,
  type OperationError,
  type PlacedId,
  afterParts,
  decodeQueryInTurns,
  modifyInParts,
} from "@kvs/protocol";
import type { Scope } from "../command.ts";
import { Members } from "./members.ts";

/** A commit has room for 500,000 entries of indexes: some hundred for each document, and one for each word of a text. */
const PART_STATEMENTS = 1000;
const PART_BYTES: number = 1 << 20;
/** Errors that keep their message and key: 100,000 of these would not fit an answer. */
const MESSAGES_MAX = 1000;

/** @param offset Where the request begins in the list of its command. */
export function commit(
  scope: Scope,
  request: ModifyRequest,
  turns: Turns,
  offset = 0,
): Promise<ModifyAnswer> {
  if (scope.isInTransaction) return modify(scope, request);
  const { retryable } = scope.context;
  const write = (part: ModifyRequest, from: number): Promise<ModifyAnswer> => {
    if (retryable === undefined) return modifyOrCut(scope, part, turns);
    if (offset + from === 0) return modify(scope, part);
    const session = concatBytes([retryable.session, encodeUtf8(`/${offset + from}`)]);
    const context = { ...scope.context, retryable: { ...retryable, session } };
    return modify({ ...scope, context }, part);
  };
  const ends = endsOfParts(request.operations);
  return ends.length === 1 ? write(request, 0) : writeParts(request, ends, write);
}

function endsOfParts(operations: readonly Modification[]): number[] {
  const ends: number[] = [];
  let [count, bytes] = [0, 0];
  for (const [at, { query, content }] of operations.entries()) {
    bytes += (content?.length ?? 0) + ((query as Encoded | undefined)?.bytes.length ?? 0);
    if (++count < PART_STATEMENTS && bytes < PART_BYTES && at + 1 < operations.length) continue;
    ends.push(at + 1);
    [count, bytes] = [0, 0];
  }
  return ends;
}

/** Writes one part after the other, and sums their answers. */
async function writeParts(
  request: ModifyRequest,
  ends: readonly number[],
  write: (part: ModifyRequest, from: number) => Promise<ModifyAnswer>,
): Promise<ModifyAnswer> {
  const total: Total = {
    matched: 0,
    modified: 0,
    deleted: 0,
    inserted: [],
    upserted: [],
    errors: [],
  };
  try {
    for (const [at, end] of ends.entries()) {
      const from = ends[at - 1] ?? 0;
      const operations = request.operations.slice(from, end);
      add(total, await write({ ...request, operations }, from), from);
      if (total.errors.length > 0 && request.onError === "stop") break;
    }
  } catch (error) {
    const { modified, deleted, inserted, upserted } = total;
    throw afterParts(error, modified + deleted + inserted.length + upserted.length);
  }
  return total.errors.length > 0 ? total : { ...total, errors: undefined };
}

type Total = Record<"matched" | "modified" | "deleted", number> &
  Record<"inserted" | "upserted", PlacedId[]> & { readonly errors: OperationError[] };

/** @param from Where the part begins in the list. */
function add(total: Total, part: ModifyAnswer, from: number): void {
  for (const name of ["matched", "modified", "deleted"] as const) total[name] += part[name] ?? 0;
  for (const name of ["inserted", "upserted"] as const)
    for (const [index, id] of part[name] ?? []) total[name].push([from + index, id]);
  for (const error of part.errors ?? [])
    total.errors.push({ ...toldError(error, total.errors.length), index: from + error.index });
}

/** An error as its command's answer has it. @param place Among the errors of that answer. */
export function toldError(error: OperationError, place: number): OperationError {
  if (place < MESSAGES_MAX) return error;
  const { index, code, details } = error;
  const kept = Object.entries(details).filter(([name]) => name === "mongoCode" || name === "index");
  return { index, code, message: code, details: Object.fromEntries(kept) };
}

async function modifyOrCut(
  scope: Scope,
  request: ModifyRequest,
  turns: Turns,
): Promise<ModifyAnswer> {
  const { collection, operations } = request;
  const [first, { length }] = [operations[0]!, operations];
  try {
    return await modify(scope, request);
  } catch (error) {
    const isTooLarge = isKvsError(error, "TXN_TOO_LARGE") && error.outcome === "none";
    if (!isTooLarge || (length === 1 && first.isMany !== true)) throw error;
  }
  if (length > 1)
    return writeParts(request, [length >> 1, length], (half) => modifyOrCut(scope, half, turns));
  const query = await decodeQueryInTurns((first.query as Encoded).bytes, turns);
  const target = {
    ids: (finding: FindQuery) => idsOf(scope, collection, finding),
    modify: async (part: Modification) =>
      scope.executor.execute({ ...request, operations: [part], onError: "undo" }, scope.context),
  };
  return modifyInParts(target, { ...first, query });
}

/** One request. A list takes a transaction, so a single update or delete is sent alone, and its error is listed here. */
async function modify({ executor, context }: Scope, request: ModifyRequest): Promise<ModifyAnswer> {
  const isAlone = request.operations.length === 1;
  try {
    return await executor.execute(isAlone ? { ...request, onError: "undo" } : request, context);
  } catch (error) {
    if (!isAlone || !isOfStatement(error)) throw error;
    const { code, message, details } = error;
    return { errors: [{ index: 0, code, message, details }] };
  }
}

/** Whether a statement has failed for what it says or meets, and would fail again. */
function isOfStatement(error: unknown): error is KvsError {
  if (!isKvsError(error) || error.retryable || error.outcome !== "none") return false;
  const isOfCommand = error.code === "QUERY_BAD_NAME" || error.code === "QUERY_TIME_LIMIT";
  return !isOfCommand && /^(?:QUERY|UPDATE|INDEX|DUPLICATE|SCHEMA|CODEC)_/u.test(error.code);
}

async function* idsOf(
  { executor, context }: Scope,
  collection: string,
  query: FindQuery,
): AsyncGenerator<DocumentValue, void, undefined> {
  const request = {
    type: "find",
    collection,
    query: { ...query, projection: { _id: 1 } },
  } as const;
  const batches = new OpenBatches(executor.execute(request, context));
  try {
    for (let isEnd = false; !isEnd;) {
      const step = await batches.next(1000, Infinity);
      for (const { id, data } of step.items)
        yield id ?? Members.within(data, "").value("_id") ?? null;
      ({ isEnd } = step);
    }
  } finally {
    await batches.close();
  }
}

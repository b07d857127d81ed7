/**
 * Commits the statements of a write. MongoDB promises no atomicity beyond one document, and takes lists and changes of
 * any size. So outside a transaction:
 *
 * 1. A long list is cut into parts, each one commit. These cuts depend on the command alone.
 * 2. The database refuses a part that turns out too large, or keeps meeting other writers. It is then cut further.
 * 3. Each part of a retryable write has a session row of its own, which keeps its answer or its refusal. The further cuts
 *    depend on that refusal alone. So every copy of the write finds the same parts, and executes those that are not done.
 * 4. The database itself cuts one `updateMany` or `deleteMany`. Drivers never repeat these two.
 * 5. An error after the first commit has the outcome `applied` or `unknown`.
 */
import { concatBytes, encodeUtf8 } from "@kvs/codec/internal";
import { KvsError, isKvsError } from "@kvs/env";
import {
  type Encoded,
  type Modification,
  type ModifyAnswer,
  type ModifyRequest,
  type OperationError,
  type PlacedId,
  afterParts,
  cutsAfter,
} from "@kvs/protocol/internal";
import { Refusal, type Scope } from "../command.ts";

/** A retry may reach a node of another release, so these two never change. */
const PART_STATEMENTS = 1000;
const PART_BYTES: number = 1 << 20;
/** Errors that keep their message and key: 100,000 of these would not fit an answer. */
const MESSAGES_MAX = 1000;

/** @param offset Where the request begins in the list of its command. */
export function commit(scope: Scope, request: ModifyRequest, offset = 0): Promise<ModifyAnswer> {
  if (scope.isInTransaction) return modify(scope, request).catch(rethrowInTransaction);
  if (request.operations.length === 1)
    return modifyAlone(scopeOfPart(scope, nameOfPart(offset)), request, "document");
  const whole = { ...request, atomicity: "document" } as const;
  const write = (part: ModifyRequest, from: number): Promise<ModifyAnswer> =>
    modifyOrCut(scope, part, offset + from, nameOfPart(offset + from));
  const ends = endsOfParts(request.operations);
  return ends.length === 1 ? write(whole, 0) : writeParts(whole, ends, write);
}

/** As `commit`, for a list in which some statements were refused. Each of those becomes an error at its position. */
export function commitStatements(
  scope: Scope,
  request: Omit<ModifyRequest, "operations">,
  statements: readonly (Modification | Refusal)[],
): Promise<ModifyAnswer> {
  const first = statements.findIndex((each) => each instanceof Refusal);
  if (first < 0) return commit(scope, { ...request, operations: statements as Modification[] });
  const reached = request.onError === "stop" ? statements.slice(0, first + 1) : statements;
  return commitAroundRefusals(scope, request, reached);
}

async function commitAroundRefusals(
  scope: Scope,
  request: Omit<ModifyRequest, "operations">,
  statements: readonly (Modification | Refusal)[],
): Promise<ModifyAnswer> {
  const operations: Modification[] = [];
  const positions: number[] = [];
  const refused: OperationError[] = [];
  for (const [index, statement] of statements.entries()) {
    if (statement instanceof Refusal) refused.push(errorOf(statement, index));
    else {
      operations.push(statement);
      positions.push(index);
    }
  }
  const answer = operations.length === 0 ? {} : await commit(scope, { ...request, operations });
  const failed = answer.errors?.map((each) => ({ ...each, index: positions[each.index]! })) ?? [];
  const errors = [...failed, ...refused].toSorted((left, right) => left.index - right.index);
  const reposition = ([index, id]: PlacedId): PlacedId => [positions[index]!, id];
  return {
    ...answer,
    inserted: answer.inserted?.map(reposition),
    upserted: answer.upserted?.map(reposition),
    errors: request.onError === "stop" ? errors.slice(0, 1) : errors.map(toldError),
  };
}

/** The error of a refused statement at this position of its list. */
export function errorOf({ code, message, details }: Refusal, index: number): OperationError {
  return { index, code, message, details };
}

/** The database's own advice names an option that drivers do not have. */
function rethrowInTransaction(cause: unknown): never {
  if (!isKvsError(cause, "TXN_TOO_LARGE")) throw cause;
  const message =
    "the transaction was aborted because its writes exceed the size limit of one commit; " +
    "split it into smaller transactions, " +
    "or make these writes outside a transaction, where their size is unlimited unless the limits.ruled settings apply";
  throw new KvsError(cause.code, message, { outcome: cause.outcome, cause });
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

/**
 * @param from Where the part begins in the list of its command.
 * @param name What tells its session row from those of the other parts.
 */
async function modifyOrCut(
  scope: Scope,
  request: ModifyRequest,
  from: number,
  name: string,
): Promise<ModifyAnswer> {
  try {
    return await modify(scopeOfPart(scope, name), request);
  } catch (error) {
    const ends = cutsAfter(error, request.operations.length);
    if (ends === undefined) throw error;
    return writeParts(request, ends, (part, at) => {
      const start = from + at;
      return modifyOrCut(scope, part, start, `/${start}-${start + part.operations.length}`);
    });
  }
}

function nameOfPart(from: number): string {
  return from === 0 ? "" : `/${from}`;
}

function scopeOfPart(scope: Scope, name: string): Scope {
  const { retryable } = scope.context;
  if (retryable === undefined || name === "") return scope;
  const session = concatBytes([retryable.session, encodeUtf8(name)]);
  return { ...scope, context: { ...scope.context, retryable: { ...retryable, session } } };
}

async function modify(scope: Scope, request: ModifyRequest): Promise<ModifyAnswer> {
  if (request.operations.length === 1) return modifyAlone(scope, request, request.atomicity);
  return scope.executor.execute(request, scope.context);
}

/** A list takes a transaction, so a single update or delete is sent alone, and its error is listed here. */
async function modifyAlone(
  { executor, context }: Scope,
  request: ModifyRequest,
  atomicity: ModifyRequest["atomicity"],
): Promise<ModifyAnswer> {
  try {
    return await executor.execute({ ...request, onError: "undo", atomicity }, context);
  } catch (error) {
    if (!isOfStatement(error)) throw error;
    const { code, message, details } = error;
    return { errors: [{ index: 0, code, message, details }] };
  }
}

/** Whether a statement has failed for what it says or meets, and would fail again. One of many documents may have written some. */
function isOfStatement(error: unknown): error is KvsError {
  if (!isKvsError(error) || error.retryable || error.outcome === "unknown") return false;
  const isOfCommand = error.code === "QUERY_BAD_NAME" || error.code === "QUERY_TIME_LIMIT";
  return !isOfCommand && /^(?:QUERY|UPDATE|INDEX|DUPLICATE|SCHEMA|CODEC)_/u.test(error.code);
}

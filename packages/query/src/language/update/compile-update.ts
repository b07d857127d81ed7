import { type Soon, type Steps, finish } from "@kvs/env/internal";
import { givenMembers } from "@kvs/protocol/internal";
import { withId } from "./document-id.ts";
import { Effort, type UpdateContext } from "./effort.ts";
import { isSame } from "./field-operators.ts";
import { describeGiven } from "./operation.ts";
import { OperatorUpdate, type UpdateOptions } from "./operator-update.ts";
import { PipelineUpdate } from "./pipeline-update.ts";
import { Mongo, malformed } from "./update-error.ts";
import { upsertSeed } from "./upsert-seed.ts";

export { type UpdateOptions } from "./operator-update.ts";
export { type UpdateContext } from "./effort.ts";

/**
 * An update that is ready for any number of documents, also at the same time. Both methods return a promise only if they
 * have to wait for a turn, and fail by throwing or by rejecting it. The `buffer` of a result may be wider than the result.
 */
export interface CompiledUpdate {
  /** What the last `apply` has changed, if the update was made by `traced`. */
  readonly note?: string | undefined;
  /** Whether the last `apply` is known to have changed, added and removed no object or array. */
  readonly hasKeptContainers?: boolean;
  /**
   * The updated document, or `undefined` if the update counts as no modification.
   *
   * @param document Encoded, with `_id` as its first member; so is the result. It stays unchanged.
   * @throws {KvsError} `UPDATE_…`, `QUERY_TOO_DEEP`; the errors of expressions.
   */
  apply(
    document: Uint8Array,
    context: UpdateContext,
  ): Uint8Array | undefined | Promise<Uint8Array | undefined>;
  /**
   * The encoded document that an upsert inserts: the equalities of the filter, updated. It has `_id` first if they give
   * one, else none. Whether that value may be an id is for the caller to check.
   */
  upsert(context: UpdateContext): Soon<Uint8Array>;
}

/**
 * Checks and compiles an update in MongoDB's language: an object of operators, or a pipeline. See docs/updates.md.
 * The result shares nothing with `update`.
 *
 * @throws {KvsError} `QUERY_…`, `UPDATE_PATH_CONFLICT`, `UPDATE_TOO_LARGE`; each says where in the update.
 */
export function compileUpdate(update: unknown, options: UpdateOptions): CompiledUpdate {
  if (Array.isArray(update)) {
    const pipeline = new PipelineUpdate(update, options);
    const stages = replacing(pipeline.apply.bind(pipeline), options, "all");
    return {
      apply: (document, context) => alone(context, () => stages.apply(document, context)),
      upsert: (context) => alone(context, () => stages.upsert(context)),
    };
  }
  const members = givenMembers(update);
  if (members === undefined || members.length === 0) {
    const found = members === undefined ? describeGiven(update) : "an empty object";
    const problem =
      "must be an object with update operators, such as {$set: {…}}, " +
      `or an array of stages, but got ${found}`;
    throw malformed("update", problem, Mongo.FAILED_TO_PARSE);
  }
  const operators = new OperatorUpdate(members, options);
  return {
    apply: (document, context) =>
      document.length > DECODES_LITTLE_BYTES
        ? alone(context, () => finish(operators.apply(document, context, false)))
        : finish(operators.apply(document, context, false)),
    upsert: (context) => finish(upsertByOperators(operators, options, context)),
  };
}

/** Operators hold at most some tens of megabytes decoded of a document of this length. */
const DECODES_LITTLE_BYTES: number = 256 << 10;

function alone<T>({ decoding }: UpdateContext, body: () => Soon<T>): Soon<T> {
  return decoding === undefined ? body() : decoding.alone(body);
}

function* upsertByOperators(
  operators: OperatorUpdate,
  { filter }: UpdateOptions,
  context: UpdateContext,
): Steps<Uint8Array> {
  const seed = yield* upsertSeed(filter, "all", context);
  const made = yield* operators.apply(seed, context, true);
  return yield* withId(new Effort(context), made ?? seed, seed);
}

/**
 * Compiles a replacement: a whole document, which gets the old `_id` if it has none.
 *
 * @param replacement An encoded object that the caller has checked. It stays unchanged while the result is used.
 */
export function compileEncodedReplacement(
  replacement: Uint8Array,
  options: Pick<UpdateOptions, "filter">,
): CompiledUpdate {
  return replacing(replacement, options, "id");
}

/** A whole new document, or a way to make one from the old. */
type Replacement =
  | Uint8Array
  | ((document: Uint8Array, context: UpdateContext) => Steps<Uint8Array>);

function replacing(
  replacement: Replacement,
  { filter }: UpdateOptions,
  seedScope: "all" | "id",
): CompiledUpdate {
  return {
    apply: (document, context) => finish(replace(replacement, document, context)),
    upsert: (context) =>
      finish(upsertByReplacing(replacement, upsertSeed(filter, seedScope, context), context)),
  };
}

function* replace(
  replacement: Replacement,
  document: Uint8Array,
  context: UpdateContext,
): Steps<Uint8Array | undefined> {
  const made =
    typeof replacement === "function" ? yield* replacement(document, context) : replacement;
  const effort = new Effort(context);
  // MongoDB compares before it adds or moves `_id`: a replacement without one always counts as a modification.
  return (yield* isSame(effort, made, document))
    ? undefined
    : yield* withId(effort, made, document);
}

function* upsertByReplacing(
  replacement: Replacement,
  seeding: Steps<Uint8Array>,
  context: UpdateContext,
): Steps<Uint8Array> {
  const fields = yield* seeding;
  const seed = yield* withId(new Effort(context), fields, fields);
  return (yield* replace(replacement, seed, context)) ?? seed;
}

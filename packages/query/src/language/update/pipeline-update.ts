import {
  type AnyDocument,
  DOCUMENT_DEPTH_MAX,
  type DocumentValue,
  MemberWalk,
  documentOf,
  encodeDocument,
  entriesOf,
  isDocument,
  isShortDocument,
} from "@kvs/codec/internal";
import { type Steps, isKvsError } from "@kvs/env/internal";
import { givenMembers } from "@kvs/protocol/internal";
import { type Reshape, compileReshape } from "../expression/reshape.ts";
import { STEP_WORK, type UpdateContext } from "./effort.ts";
import { tooDeep } from "./operation.ts";
import { type UpdateOptions } from "./operator-update.ts";
import { Rewrite, tooLarge } from "./rewrite.ts";
import { Mongo, malformed, updateError } from "./update-error.ts";

/** Stages of one pipeline, as in MongoDB. */
const PIPELINE_STAGES_MAX = 1000;
/** Top-level members that a pipeline may see decoded: a stage lists them all in one turn. */
const PIPELINE_MEMBERS_MAX = 100_000;

const EMPTY_OBJECT = encodeDocument({});

/** Adjacent members that the pipeline does not name, still encoded. */
interface Run {
  readonly from: number;
  to: number;
  count: number;
}

/**
 * An update by stages, such as `[{$set: {total: {$add: ["$net", "$tax"]}}}]`.
 *
 * Only the top-level members that the pipeline may name are decoded. A stage treats all others alike: it keeps them in
 * place or drops them. So each run of them goes through the stages as one member with a flag as its value, and is
 * copied if the flag comes out.
 */
export class PipelineUpdate {
  readonly #stages: readonly Reshape[];
  /** `undefined`: all members. */
  readonly #named: ReadonlySet<string> | undefined;
  readonly #flag: Uint8Array = new Uint8Array(0);

  constructor(stages: readonly unknown[], options: UpdateOptions) {
    const { arrayFilters, collation, variables } = options;
    if (arrayFilters !== undefined && !(Array.isArray(arrayFilters) && arrayFilters.length === 0)) {
      const problem =
        "array filters cannot be used with a pipeline update; use $filter or $map in the pipeline";
      throw malformed("arrayFilters", problem, Mongo.FAILED_TO_PARSE);
    }
    if (stages.length > PIPELINE_STAGES_MAX) {
      const message =
        `the update pipeline exceeds the limit of ${PIPELINE_STAGES_MAX} stages; ` +
        "split it into several updates";
      throw updateError("QUERY_TOO_LARGE", Mongo.FAILED_TO_PARSE, message);
    }
    this.#stages = Array.from(stages, (stage, at) =>
      compileReshape(stage, `update[${at}]`, { collation, variables }),
    );
    const named = new Set(["_id"]);
    this.#named = collectNames(stages, named) ? named : undefined;
  }

  /** What the stages make of a document. It may lack `_id`, or have another. */
  *apply(document: Uint8Array, context: UpdateContext): Steps<Uint8Array> {
    const rewrite = new Rewrite(context, document.length);
    if (context.trace !== undefined) context.trace.isPipeline = true;
    const runs = new Map<string, Run>();
    let value: DocumentValue = documentOf(yield* this.#read(rewrite, document, runs));
    for (const [position, stage] of this.#stages.entries()) {
      // What a stage costs is not known here, so the clock is asked between any two.
      if (position > 0) yield rewrite.pause();
      value = stage(value, context);
    }
    const isShort = isShortDocument(document.length, context.turns);
    let count = 0;
    rewrite.write(EMPTY_OBJECT);
    for (const [name, member] of entriesOf(value as AnyDocument)) {
      const run = member === this.#flag ? runs.get(name) : undefined;
      count += run?.count ?? 1;
      if (run !== undefined) {
        yield* rewrite.copy(document, run.from, run.to);
      } else {
        yield* rewrite.encode(name);
        yield* isShort ? rewrite.copy(encodeAt(member, 1)) : writeInTurns(rewrite, member, 1);
      }
    }
    rewrite.recount(0, count);
    return rewrite.take();
  }

  *#read(
    rewrite: Rewrite,
    document: Uint8Array,
    runs: Map<string, Run>,
  ): Steps<[string, DocumentValue][]> {
    const members: [string, Uint8Array][] = [];
    const walk = new MemberWalk(document);
    let run: Run | undefined;
    while (rewrite.advance(walk) ?? (yield* rewrite.advanceInTurns(walk))) {
      const name = walk.name();
      if (this.#named?.has(name) !== false) {
        members.push([name, document.subarray(walk.from, walk.to)]);
        run = undefined;
      } else if (run === undefined) {
        members.push([name, EMPTY_OBJECT]);
        runs.set(name, (run = { from: walk.memberFrom, to: walk.to, count: 1 }));
      } else {
        run.to = walk.to;
        run.count++;
      }
      if (members.length > PIPELINE_MEMBERS_MAX) throw tooManyMembers();
    }
    const decoded = yield* rewrite.decodeAll(members);
    return decoded.map((member) => (runs.has(member[0]) ? [member[0], this.#flag] : member));
  }
}

/**
 * Adds the first name of every name and text in compiled stages, which includes all top-level members that they read or
 * write. Returns false if they may reach members otherwise.
 */
function collectNames(value: unknown, names: Set<string>): boolean {
  if (typeof value === "string") {
    const [first, second] = value.split(".", 2) as [string, string?];
    if (first === "$$ROOT" || first === "$$CURRENT") names.add(second ?? "");
    else names.add(first).add(first.slice(1));
    return value !== "$$ROOT" && value !== "$$CURRENT" && value !== "$getField";
  }
  const parts: readonly unknown[] = Array.isArray(value) ? value : (givenMembers(value) ?? []);
  return parts.every((part) => collectNames(part, names));
}

/** Appends a value that may be long. @param depth Arrays and objects around it. */
export function* writeInTurns(rewrite: Rewrite, value: DocumentValue, depth: number): Steps {
  if (rewrite.isDue(4 * STEP_WORK)) yield rewrite.pause();
  const header = rewrite.position;
  if (Array.isArray(value)) {
    rewrite.write(encodeAt([], depth));
    rewrite.recount(header, value.length);
    for (const element of value) yield* writeInTurns(rewrite, element, depth + 1);
  } else if (isDocument(value)) {
    const members = entriesOf(value);
    rewrite.write(encodeAt({}, depth));
    rewrite.recount(header, members.length);
    for (const [name, member] of members) {
      yield* rewrite.encode(name);
      yield* writeInTurns(rewrite, member, depth + 1);
    }
  } else {
    yield* rewrite.copy(encodeAt(value, depth));
  }
}

function encodeAt(value: DocumentValue, depth: number): Uint8Array {
  try {
    return encodeDocument(value, { depthMax: DOCUMENT_DEPTH_MAX - depth });
  } catch (error) {
    if (isKvsError(error, "CODEC_TOO_DEEP")) throw tooDeep("update");
    throw isKvsError(error, "CODEC_TOO_LARGE") ? tooLarge() : error;
  }
}

function tooManyMembers(): Error {
  return updateError(
    "UPDATE_TOO_LARGE",
    Mongo.EXCEEDED_MEMORY_LIMIT,
    `the pipeline reads more than the ${PIPELINE_MEMBERS_MAX} top-level fields allowed; ` +
      "refer to individual fields instead of $$ROOT",
  );
}

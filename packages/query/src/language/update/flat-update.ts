/**
 * Most updates only `$set` and `$inc` some top-level fields. Such an update is recognised by its bytes and applied in one
 * loop, in 0.7 of the time that compiling it to a tree and walking that tree take.
 *
 * This path raises no error of its own. Whatever is unusual, in the update or in a document, goes to the general update.
 */
import {
  type DocumentValue,
  MemberWalk,
  checkDocument,
  encodeDocument,
  hasBytesAt,
  isContainerToken,
  isEncodedArray,
  isEncodedObject,
} from "@kvs/codec/internal";
import { CHANGE_LIMITS } from "@kvs/protocol/internal";
import { addNumbers } from "../expression/arithmetic.ts";
import { type CompiledUpdate, type UpdateContext } from "./compile-update.ts";
import { Rewrite } from "./rewrite.ts";
import { compareNames } from "./update-tree.ts";

/** Each member of a document is compared with all fields. */
const FIELDS_MAX = 16;
/** Of the update, and of a document: both are dealt with well within a turn. */
const BYTES_MAX: number = 8 << 10;
/** An encoded update without array filters begins so, and its operators follow. */
const HEAD = encodeDocument({ change: null }).subarray(0, -1);
const PLAIN_NAME = /^[^$.]{1,100}$/u;

/** What the update does to one top-level field. */
interface Assignment {
  readonly name: string;
  readonly isSum: boolean;
  readonly operand: DocumentValue;
}

export class FlatUpdate implements CompiledUpdate {
  hasKeptContainers = false;
  readonly #assignments: readonly Assignment[];
  readonly #compile: () => CompiledUpdate;
  #general: CompiledUpdate | undefined;

  private constructor(assignments: readonly Assignment[], compile: () => CompiledUpdate) {
    this.#assignments = assignments;
    this.#compile = compile;
  }

  /**
   * @param content The encoded update of a request.
   * @param compile Compiles the same update in the general way.
   * @returns `undefined` unless the update is flat.
   * @throws {KvsError} `CODEC_…`.
   */
  static of(content: Uint8Array, compile: () => CompiledUpdate): FlatUpdate | undefined {
    if (content.length > BYTES_MAX || !hasBytesAt(content, 0, HEAD)) return undefined;
    checkDocument(content, CHANGE_LIMITS);
    const assignments = assignmentsOf(content);
    return assignments && new FlatUpdate(assignments, compile);
  }

  apply(document: Uint8Array, context: UpdateContext): ReturnType<CompiledUpdate["apply"]> {
    if (context.trace === undefined && document.length <= BYTES_MAX) {
      const rewrite = new Rewrite(context, document.length);
      if (this.#write(rewrite, document))
        return rewrite.isModified ? rewrite.take() : rewrite.discard();
      rewrite.discard();
    }
    this.hasKeptContainers = false;
    return (this.#general ??= this.#compile()).apply(document, context);
  }

  upsert(context: UpdateContext): ReturnType<CompiledUpdate["upsert"]> {
    return (this.#general ??= this.#compile()).upsert(context);
  }

  /** @returns False if the general update has to take the document. */
  #write(rewrite: Rewrite, document: Uint8Array): boolean {
    const missing = this.#assignments.slice();
    const walk = new MemberWalk(document);
    let copied = 0;
    this.hasKeptContainers = true;
    while (missing.length > 0 && walk.find() === "found") {
      const at = indexOfName(missing, walk.name());
      if (at < 0) continue;
      const { isSum, operand } = missing[at]!;
      missing[at] = missing.at(-1)!;
      missing.pop();
      const before = isSum ? walk.exactValue() : undefined;
      const value = isSum ? plainSum(operand as number, before) : operand;
      if (value === undefined) return false;
      if (value === before) continue;
      if (isContainerToken(document[walk.from]!)) this.hasKeptContainers = false;
      rewrite.write(document, copied, walk.from);
      const from = rewrite.position;
      rewrite.encode(value);
      rewrite.isModified ||= isSum || !rewrite.endsWith(from, document, walk.from, walk.to);
      copied = walk.to;
    }
    rewrite.write(document, copied);
    if (missing.length > 0) append(rewrite, missing, walk.count);
    return true;
  }
}

/** Adds the fields that a document of `count` members lacks. */
function append(rewrite: Rewrite, missing: Assignment[], count: number): void {
  if (missing.length > 1) missing.sort((a, b) => compareNames(a.name, b.name));
  for (const { name, operand } of missing) {
    rewrite.encode(name);
    rewrite.encode(operand);
  }
  rewrite.recount(0, count + missing.length);
  rewrite.isModified = true;
}

/** `undefined` unless the update is flat. */
function assignmentsOf(content: Uint8Array): Assignment[] | undefined {
  if (!isEncodedObject(content, HEAD.length)) return undefined;
  const assignments: Assignment[] = [];
  const operators = new MemberWalk(content, undefined, HEAD.length);
  while (operators.find() === "found") {
    const operator = operators.name();
    const isKnown = operator === "$set" || operator === "$inc";
    if (!isKnown || !isEncodedObject(content, operators.from)) return undefined;
    const fields = new MemberWalk(content, undefined, operators.from);
    while (fields.find() === "found") {
      const next = assignmentAt(content, fields, operator === "$inc");
      if (next === undefined || indexOfName(assignments, next.name) >= 0) return undefined;
      if (assignments.push(next) > FIELDS_MAX) return undefined;
    }
  }
  return assignments.length === 0 ? undefined : assignments;
}

/** `undefined` for a name or an operand that needs the checks of the general update. */
function assignmentAt(
  content: Uint8Array,
  field: MemberWalk,
  isSum: boolean,
): Assignment | undefined {
  const name = field.name();
  if (name === "_id" || !PLAIN_NAME.test(name)) return undefined;
  if (isEncodedObject(content, field.from) || isEncodedArray(content, field.from)) return undefined;
  const operand = field.exactValue();
  return isSum && typeof operand !== "number" ? undefined : { name, isSum, operand };
}

function indexOfName(assignments: readonly Assignment[], name: string): number {
  for (let at = 0; at < assignments.length; at++) if (assignments[at]!.name === name) return at;
  return -1;
}

/** `undefined` unless both the old value and the sum are plain numbers. -0 is none: it equals 0, but has another type. */
function plainSum(operand: number, before: DocumentValue | undefined): number | undefined {
  if (Object.is(before, -0) || Object.is(operand, -0)) return undefined;
  const after = typeof before === "number" ? addNumbers(operand, before) : undefined;
  return typeof after === "number" ? after : undefined;
}

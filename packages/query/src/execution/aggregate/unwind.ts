/** `$unwind`, on encoded documents, on decoded ones, and on slots. */
import {
  type AnyDocument,
  type DocumentValue,
  MemberWalk,
  Token,
  compareBytes,
  documentOf,
  encodeDocument,
  entriesOf,
  isDocument,
  isEncodedArray,
  setMember,
} from "@kvs/codec/internal";
import { type Soon } from "@kvs/env";
import { metaOf, withMeta } from "../../language/document-meta.ts";
import { memberAt } from "../../language/document-path.ts";
import {
  type Evaluation,
  type Value,
  isArray,
  isNullish,
} from "../../language/expression/evaluation.ts";
import { type StoredDocument, wholeBytes } from "../../language/sort/sorted-runs.ts";
import { type SlotSink } from "../../language/stored/document-sink.ts";
import {
  MISSING,
  contentAt,
  countAt,
  isArrayToken,
  valueEnd,
} from "../../language/stored/encoded-values.ts";
import { NO_MEMBER } from "../../language/stored/path-reader.ts";
import { Slot, SlotFinder } from "../../language/stored/slots.ts";
import { EncodedPath } from "./encoded-parts.ts";
import { passingOn } from "./passing-on.ts";
import { type Stage, type StageCall, type Stream, mapped } from "./stage.ts";

/** The operand of `$unwind` in its long form. */
export function unwindOptions(operand: DocumentValue): AnyDocument {
  return isDocument(operand) ? operand : { path: operand };
}

export function unwind(call: StageCall): Stage {
  const members =
    typeof call.operand === "string"
      ? new Map([["path", call.operand]])
      : call.members(["path"], ["includeArrayIndex", "preserveNullAndEmptyArrays"]);
  const [path, index, preserves = false] = [
    "path",
    "includeArrayIndex",
    "preserveNullAndEmptyArrays",
  ].map((name) => members.get(name));
  if (typeof path !== "string" || !path.startsWith("$"))
    throw call.malformed(
      'the path must be a string that begins with $, such as "$field"',
      typeof path === "string" ? 28_818 : 28_808,
    );
  if (typeof preserves !== "boolean")
    throw call.malformed('"preserveNullAndEmptyArrays" must be true or false', 28_809);
  const names = call.outputPath(path.slice(1), "the path");
  const field = new EncodedPath(names);
  const indexField =
    index === undefined
      ? undefined
      : new EncodedPath(call.outputPath(index, "includeArrayIndex", 28_810));
  const indexed = ([data, position]: Unwound): Soon<StoredDocument> =>
    indexField === undefined
      ? { id: undefined, data }
      : call.run.checked(indexField.setterFor(data)(encodeDocument(position)), call.at);
  async function* elements(input: Stream): AsyncIterable<Iterable<Unwound>> {
    for await (const some of input) yield unwound(some, field, preserves === true);
  }
  return passingOn(call, (input) => mapped(elements(input), call.run, indexed), {
    paths: indexField === undefined ? [[...names, NO_MEMBER]] : undefined,
    apply: (some, run) => unwoundDecoded(some, names, preserves, run),
    inPlace: (next) => unwindingSlots(next, names, preserves),
  });
}

/** A copy of a document in which one element replaces the array, and the index of that element. */
type Unwound = readonly [document: Uint8Array, position: bigint | null];

const NULL = encodeDocument(null);

function* unwound(
  some: readonly StoredDocument[],
  field: EncodedPath,
  preserves: boolean,
): Iterable<Unwound> {
  for (const stored of some) {
    const document = wholeBytes(stored);
    const carryingMeta = (each: Unwound): Unwound => withMeta(each, metaOf(stored));
    const value = field.valueIn(document) ?? NULL;
    if (!isEncodedArray(value)) {
      if (preserves || compareBytes(value, NULL) !== 0) yield carryingMeta([document, null]);
      continue;
    }
    const walk = new MemberWalk(value);
    if (walk.count === 0 && preserves) yield carryingMeta([field.removedFrom(document), null]);
    const withElement = field.setterFor(document);
    for (let position = 0n; walk.find() === "found"; position++)
      yield carryingMeta([withElement(value.subarray(walk.from, walk.to)), position]);
  }
}

/** As `unwound`, without the positions. It points the slots below the path at each element in turn. */
function unwindingSlots(
  next: SlotSink,
  names: readonly string[],
  preserves: boolean,
): Omit<SlotSink, "begin"> | undefined {
  const isOnPath = ({ path }: Slot): boolean =>
    path.every((name, at) => at >= names.length || name === names[at]);
  const inner = next.slots.filter(isOnPath);
  // An object around the array changes with each element, so it has no stored bytes.
  if (inner.some(({ path }) => path.length < names.length)) return undefined;
  const finder = new SlotFinder(inner, names.length);
  const array = new Slot(names);
  const prepareAt = (at: number, run: Evaluation): boolean => {
    finder.fill(array.bytes, at);
    return next.prepare(run);
  };
  const prepare = (run: Evaluation): boolean => {
    const { bytes, at: from } = array;
    // A path through an array counts as missing here, but not in later stages.
    if (array.isInArray) return !preserves;
    if (from === MISSING || bytes[from] === Token.NULL) return !preserves || prepareAt(from, run);
    if (!isArrayToken(bytes[from]!)) return prepareAt(from, run);
    const count = countAt(bytes, from);
    if (count === 0) return !preserves || prepareAt(MISSING, run);
    run.spend(count);
    for (
      let left = count, at = contentAt(bytes, from);
      prepareAt(at, run);
      at = valueEnd(bytes, at)
    )
      if (--left === 0) return true;
    return false;
  };
  return { slots: [...next.slots.filter((slot) => !isOnPath(slot)), array], prepare };
}

/** As `unwound`, without the positions. */
function unwoundDecoded(
  some: readonly AnyDocument[],
  names: readonly string[],
  preserves: boolean,
  run: Evaluation,
): AnyDocument[] {
  const output: AnyDocument[] = [];
  for (const document of some) {
    let value: Value = document;
    let memberCount = 0;
    for (const name of names) {
      if (isDocument(value)) memberCount += countMembers(value);
      value = memberAt(value, name);
    }
    run.spend(memberCount * (isArray(value) ? value.length + 1 : 1));
    if (!isArray(value)) {
      if (preserves || !isNullish(value)) output.push(document);
    } else if (value.length === 0) {
      if (preserves) output.push(withValueAt(document, names, 0, undefined));
    } else {
      for (const element of value) output.push(withValueAt(document, names, 0, element));
    }
  }
  return output;
}

export function countMembers(document: AnyDocument): number {
  return document instanceof Map ? document.size : Object.keys(document).length;
}

/**
 * Returns a copy with another value at a path. Objects replace whatever else is on the way.
 * `undefined` removes the member.
 */
export function withValueAt(
  document: AnyDocument,
  names: readonly string[],
  at: number,
  last: Value,
): AnyDocument {
  const name = names[at]!;
  let value = last;
  if (at < names.length - 1) {
    const member = memberAt(document, name);
    value = withValueAt(isDocument(member) ? member : {}, names, at + 1, last);
  }
  if (value === undefined) return documentOf(entriesOf(document).filter(([own]) => own !== name));
  if (document instanceof Map) return new Map(document).set(name, value);
  const copy = { ...(document as Record<string, DocumentValue>) };
  setMember(copy, name, value);
  return copy;
}

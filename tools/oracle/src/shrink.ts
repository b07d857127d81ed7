import {
  type DocumentValue,
  documentOf,
  entriesOf,
  isDocument,
  memberOf,
} from "@kvs/codec/internal";
import { type Call, type Scenario } from "./scenario.ts";

/** A try takes some milliseconds, with indexes a hundred. */
const TRIES_MAX = 400;

/** Removes calls, documents and parts of both for as long as `stillDiffers` holds. The last call stays. */
export async function shrink(
  scenario: Scenario,
  stillDiffers: (smaller: Scenario) => Promise<boolean>,
): Promise<Scenario> {
  let best = scenario;
  let tries = 0;
  for (let hasShrunk = true; hasShrunk;) {
    hasShrunk = false;
    // After a success the candidates before it would mostly fail again, so they wait for the next pass.
    let candidates = [...smallerScenarios(best)];
    for (let at = 0; at < candidates.length && tries++ < TRIES_MAX;) {
      if (await stillDiffers(candidates[at]!)) {
        best = candidates[at]!;
        candidates = [...smallerScenarios(best)];
        hasShrunk = true;
      } else {
        at++;
      }
    }
  }
  return best;
}

function* smallerScenarios({ documents, calls }: Scenario): Generator<Scenario> {
  const last = calls.at(-1)!;
  const kept = calls.length > 1 && calls[0]!.method === "createCollection" ? 1 : 0;
  for (const fewer of shorterLists(calls.slice(kept, -1)))
    yield { documents, calls: [...calls.slice(0, kept), ...fewer, last] };
  for (const fewer of shorterLists(documents)) yield { documents: fewer, calls };
  // A part of a pipeline, or of the documents that it sorts, may leave the order of its results open.
  if (last.method === "aggregate") return;
  for (const smaller of withOneSmaller(calls.slice(kept).toReversed(), smallerCalls))
    yield { documents, calls: [...calls.slice(0, kept), ...smaller.toReversed()] };
  for (const smaller of withOneSmaller(documents, smallerDocuments))
    yield { documents: smaller, calls };
}

function* smallerCalls(call: Call): Generator<Call> {
  const { filter, operand, operations = [], options = {} } = call;
  for (const fewer of shorterLists(operations))
    if (fewer.length > 0) yield { ...call, operations: fewer };
  for (const smaller of withOneSmaller(operations, smallerCalls))
    yield { ...call, operations: smaller };
  for (const smaller of smallerValues(options))
    if (isDocument(smaller)) yield { ...call, options: smaller as typeof options };
  for (const smaller of smallerValues(filter))
    if (isDocument(smaller)) yield { ...call, filter: smaller };
  for (const smaller of smallerValues(operand))
    if (isSameShape(smaller, operand)) yield { ...call, operand: smaller };
}

/** An empty operand would be refused by the driver, and an insert without `_id` gets a generated one. */
function isSameShape(smaller: DocumentValue, operand: DocumentValue | undefined): boolean {
  if (Array.isArray(operand))
    return (
      Array.isArray(smaller) &&
      smaller.length > 0 &&
      smaller.every((each) => isSameShape(each, operand[0]))
    );
  if (!isDocument(smaller) || entriesOf(smaller).length === 0) return false;
  return hasId(smaller) === hasId(operand);
}

function hasId(document: DocumentValue | undefined): boolean {
  return isDocument(document) && memberOf(document, "_id") !== undefined;
}

function* smallerDocuments(document: DocumentValue): Generator<DocumentValue> {
  const [id, ...members] = entriesOf(document as never);
  for (const smaller of smallerValues(documentOf(members), false))
    yield documentOf([id!, ...entriesOf(smaller as never)]);
}

function* smallerValues(
  value: DocumentValue | undefined,
  mayUnwrap = true,
): Generator<DocumentValue> {
  if (Array.isArray(value)) {
    yield* shorterLists<DocumentValue>(value);
    yield* value;
    yield* withOneSmaller<DocumentValue>(value, smallerValues);
  } else if (isDocument(value)) {
    const members = entriesOf(value);
    for (const fewer of shorterLists(members)) yield documentOf(fewer);
    if (mayUnwrap)
      yield* members.flatMap(([name, member]) => (/^\$(and|or|nor|not)$/.test(name) ? member : []));
    for (const [at, [name, member]] of members.entries()) {
      for (const smaller of smallerValues(member))
        yield documentOf(members.with(at, [name, smaller]));
    }
  }
}

/** The list without each half, each quarter, and so on down to each element. */
function* shorterLists<T>(list: readonly T[]): Generator<T[]> {
  for (let length = list.length; length >= 1; length = length === 1 ? 0 : Math.ceil(length / 2)) {
    for (let from = 0; from < list.length; from += length) yield list.toSpliced(from, length);
  }
}

function* withOneSmaller<T>(
  list: readonly T[],
  smallerOf: (element: T) => Iterable<T>,
): Generator<T[]> {
  for (const [at, element] of list.entries()) {
    for (const smaller of smallerOf(element)) yield list.with(at, smaller);
  }
}

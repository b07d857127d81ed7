/**
 * Two answers must have the same values, types, order and error messages. The only exceptions are
 * those of docs/shortcuts.md, and each applies only to a call that took its shortcut:
 *
 * 1. `unordered-scan` and `equality-join` may reorder the results of a pipeline without `$sort`.
 * 2. `unordered-scan` may change the last digit of a pipeline's sum, and which of two equal numbers
 *    it returns.
 * 3. `equality-join` may reorder the documents that a join puts into an array.
 * 4. `entry-run` may name another of the duplicates that make a unique index fail.
 */
import {
  type DocumentValue,
  Double,
  bsonTypeOf,
  documentOf,
  entriesIn,
  isDocument,
} from "@kvs/codec/internal";
import { type Answer, show, showAnswer, showCall } from "@kvs/oracle-tool";
import { type Step } from "./play-calls.ts";

/** A report shows so many characters on each side of the place where two answers begin to differ. */
const CONTEXT_CHARACTERS = 200;
const CALL_CHARACTERS_MAX = 1500;
/** A double has at least 15 significant digits. */
const COMPARED_DIGITS = 14;
const DUPLICATE_KEY = 11_000;
/** How `KvsSide` begins the answer for an error that is no `KvsError`. */
const BUG_PREFIX = "a bug: ";

/** Compares the answers of both engines to one call. Returns `undefined` if they agree. */
export function describeDifference(fast: Step, plain: Step): string | undefined {
  const call = showCall(fast.call).slice(0, CALL_CHARACTERS_MAX);
  const bug = [fast, plain]
    .flatMap(({ answer }) => [answer.value, answer.after?.[0]])
    .find((value): value is string => typeof value === "string" && value.startsWith(BUG_PREFIX));
  if (bug !== undefined) return `${call} met ${bug}`;

  const fastText = showAnswer(comparedAnswer(fast.answer, fast));
  const plainText = showAnswer(comparedAnswer(plain.answer, fast));
  if (fastText === plainText) return undefined;
  let at = 0;
  while (fastText[at] === plainText[at]) at++;
  const excerptOf = (text: string): string =>
    text.slice(Math.max(0, at - CONTEXT_CHARACTERS), at + CONTEXT_CHARACTERS);
  return [
    `the engines differ in ${call}`,
    ...(fast.hint === undefined ? [] : [`hint     ${show(fast.hint)}`]),
    `taken    ${fast.taken.join(", ")}`,
    `with     ${excerptOf(fastText)}`,
    `without  ${excerptOf(plainText)}`,
  ].join("\n  ");
}

/** An answer without the details that the shortcuts of `step` may change. */
function comparedAnswer(answer: Answer, { call, taken }: Step): Answer {
  if (taken.includes("entry-run") && answer.errors?.[0]?.code === DUPLICATE_KEY) {
    return { ...answer, errors: [{ code: DUPLICATE_KEY, message: "a duplicate key" }] };
  }
  const roundsNumbers = taken.includes("unordered-scan");
  const sortsArrays = taken.includes("equality-join");
  const { value } = answer;
  if (call.method !== "aggregate" || !Array.isArray(value)) return answer;
  if (!roundsNumbers && !sortsArrays) return answer;

  const normalize = (each: DocumentValue): DocumentValue => {
    if (isDocument(each)) {
      return documentOf(entriesIn(each).map(([name, member]) => [name, normalize(member)]));
    }
    if (!Array.isArray(each)) return roundsNumbers ? rounded(each) : each;
    const elements = each.map(normalize);
    return sortsArrays && elements.every(isDocument) ? inTextOrder(elements) : elements;
  };
  const results = value.map(normalize);
  const stages = call.operand as readonly DocumentValue[];
  const isSorted = stages.some((stage) => entriesIn(stage)[0]?.[0] === "$sort");
  return { ...answer, value: isSorted ? results : inTextOrder(results) };
}

/** A number of any type as a double without its last digit. Other values stay as they are. */
function rounded(value: DocumentValue): DocumentValue {
  if (!["int", "long", "double", "decimal"].includes(bsonTypeOf(value))) return value;
  const number = value instanceof Double ? value.value : Number(value);
  return Number(number.toPrecision(COMPARED_DIGITS));
}

function inTextOrder(values: readonly DocumentValue[]): DocumentValue[] {
  return values
    .map((value) => ({ value, text: show(value) }))
    .toSorted((one, other) => Number(one.text > other.text) - Number(one.text < other.text))
    .map(({ value }) => value);
}

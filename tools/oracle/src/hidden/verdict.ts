import { inspect } from "node:util";
import type { Outcome } from "./callers.ts";
import { HIDDEN, type RuledCall } from "./draw-case.ts";

const WHOLE = {
  depth: null,
  maxArrayLength: null,
  maxStringLength: null,
  breakLength: Infinity,
  compact: true,
};
/** A decimal as each of the protocols shows it, a long, and the negative zero. */
const NUMBER = /(?:new )?Decimal128\(.([^"']+).\)|\{ '\$number\w+': '([^']+)' \}|(\d+)n|-(0)\b/gu;

/**
 * The plan of a query depends on all documents, which the guide lists as a leak. It decides which visible document fails first,
 * which of several equal numbers `distinct` keeps, and the order of the fields that come from an index.
 *
 * @param outcomes Ada's in two stores, and the one of the store without hidden documents.
 */
export function verdictOn(
  { method, options }: RuledCall,
  outcomes: readonly Outcome[],
): "same" | "byPlan" | "different" {
  const texts = outcomes.map((each) => textOf(each));
  if (texts[0] === texts[1] && areEqual(texts.map(withoutKeys))) return "same";
  let isByPlan = false;
  if (outcomes.every(({ isError }) => isError))
    isByPlan =
      !texts.join().includes(HIDDEN) &&
      (method === "updateMany" || areEqual(texts.map(codesAndCounts)));
  else if (method === "distinct") isByPlan = areEqual(texts.map(withPlainNumbers));
  else if (options?.["projection"] !== undefined)
    isByPlan = areEqual(outcomes.map((each) => textOf(each, true)));
  return isByPlan ? "byPlan" : "different";
}

/** Each store seals page tokens with its own secret, so only their presence shows. @param sorted Whether fields come in the order of their names. */
export function textOf({ value }: Outcome, sorted = false): string {
  return inspect(value, { ...WHOLE, sorted }).replaceAll(/\bnext: '[\w-]+'/gu, "next");
}

/** Only an administrator is told which document has a unique key. */
function withoutKeys(text: string): string {
  return /DUPLICATE_KEY|E11000/u.test(text) ? codesAndCounts(text) : text;
}

function codesAndCounts(text: string): string {
  return text.match(/\b(?:\w+Count|code): '?\w+/gu)!.join();
}

function withPlainNumbers(text: string): string {
  return text.replaceAll(NUMBER, (_, ...groups: unknown[]) => String(Number(groups.find(Boolean))));
}

function areEqual(texts: readonly string[]): boolean {
  return new Set(texts).size === 1;
}

/** Comparisons of an answer with the model that several kinds of reads share. Each returns what is wrong, or `undefined`. */
import { type Doc, type Fields, compare, elementsAt, shorten, show, textOf } from "./values.ts";

export type Sort = Readonly<Record<string, 1 | -1>>;

export interface Page {
  readonly skip?: number | undefined;
  readonly limit?: number | undefined;
}

export function pageOf<T>(list: readonly T[], { skip = 0, limit = Infinity }: Page): T[] {
  return list.slice(skip, skip + limit);
}

/** The stages of a pipeline that cut out a page. */
export function pageStages({ skip, limit }: Page): Fields[] {
  return [
    ...(skip === undefined ? [] : [{ $skip: skip }]),
    ...(limit === undefined ? [] : [{ $limit: limit }]),
  ];
}

/** The order of a sort. An array counts as its least element when ascending, and as its greatest when descending. */
export function orderOf(sort: Sort, isCaseless = false): (left: Doc, right: Doc) => number {
  const keyOf = (document: Doc, path: string, direction: number): unknown[] => {
    const value = document[path];
    if (!Array.isArray(value)) return [1, value];
    const elements = elementsAt(document, path).toSorted(
      (one, other) => direction * compare(one, other, isCaseless),
    );
    return value.length === 0 ? [0] : [1, elements[0]];
  };
  const fields = Object.entries(sort);
  return (left, right) => {
    for (const [path, direction] of fields) {
      const order = compare(
        keyOf(left, path, direction),
        keyOf(right, path, direction),
        isCaseless,
      );
      if (order !== 0) return direction * order;
    }
    return 0;
  };
}

export function judgeValue(found: unknown, wanted: unknown): string | undefined {
  return textOf(found) === textOf(wanted)
    ? undefined
    : `gives ${show(found)}, and not ${show(wanted)}`;
}

/** Two lists of texts that must be equal. The report begins where they differ. */
export function judgeTexts(
  found: readonly string[],
  wanted: readonly string[],
): string | undefined {
  let at = 0;
  while (at < wanted.length && found[at] === wanted[at]) at++;
  if (at === wanted.length && at === found.length) return undefined;
  const [has, needs] = [found, wanted].map((texts) => shorten(texts[at] ?? "nothing"));
  return `gives ${found.length} for ${wanted.length}, and at ${at} ${has}, not ${needs}`;
}

/**
 * A page of a sorted list, in which documents that tie may come in any order.
 *
 * @param found The texts of the answer.
 * @param textOfResult The text that the answer has for a document.
 */
export function judgePage<T>(
  found: readonly string[],
  matching: readonly T[],
  page: Page & { readonly order: (left: T, right: T) => number },
  textOfResult: (document: T) => string,
): string | undefined {
  const sorted = matching.toSorted(page.order);
  const ties: string[][] = [];
  for (const [at, document] of sorted.entries()) {
    const isTied = at > 0 && page.order(sorted[at - 1]!, document) === 0;
    ties.push(isTied ? ties[at - 1]! : []);
    ties[at]!.push(textOfResult(document));
  }
  const wanted = pageOf(ties, page).map((tied, at) => {
    const place = tied.indexOf(found[at]!);
    return place >= 0
      ? tied.splice(place, 1)[0]!
      : (tied.find((it) => !found.includes(it)) ?? tied[0]!);
  });
  return judgeTexts(found, wanted);
}

export interface Hit {
  readonly document: Doc;
  readonly score: number;
}

/** Scores are computed in floats of 32 bits. */
const SCORE_TOLERANCE = 2e-5;

export function isClose(left: number, right: number): boolean {
  return (
    Math.abs(left - right) <= SCORE_TOLERANCE * Math.max(Math.abs(left), Math.abs(right), 0.05)
  );
}

/**
 * A page of a ranking, with the best score first. Documents of about one score may come in any order.
 *
 * @param matching All matches. A score of `NaN` is one that the model cannot tell.
 * @param page With `isApproximate`, better matches may be missing.
 */
export function judgeRanking(
  found: readonly Hit[],
  matching: readonly Hit[],
  page: Page & { readonly isApproximate?: boolean },
): string | undefined {
  const left = new Map(matching.map((hit) => [hit.document._id, hit]));
  const best = pageOf(
    matching.toSorted((one, other) => other.score - one.score),
    page,
  );
  const isRanked =
    page.isApproximate !== true && !matching.some(({ score }) => Number.isNaN(score));
  for (const [at, hit] of found.entries()) {
    const problem = judgeHit(hit, left.get(hit.document._id));
    if (problem !== undefined) return problem;
    left.delete(hit.document._id);
    if (at > 0 && hit.score > found[at - 1]!.score) return `has ${show(hit)} behind a lower score`;
    if (isRanked && at < best.length && !isClose(hit.score, best[at]!.score))
      return `has the score ${hit.score} at ${at}, where ${show(best[at])} belongs`;
  }
  if (found.length === best.length) return undefined;
  return `gives ${found.length} for ${best.length}, and not ${show([...left.values()])}`;
}

function judgeHit(hit: Hit, wanted: Hit | undefined): string | undefined {
  if (wanted === undefined) return `has too much: ${show(hit)}`;
  if (!Number.isNaN(wanted.score) && !isClose(hit.score, wanted.score))
    return `scores ${hit.score}, and not ${show({ score: wanted.score, ...wanted.document })}`;
  return judgeValue(hit.document, wanted.document);
}

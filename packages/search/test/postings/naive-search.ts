/** What a query means, written down as plainly as possible, in 64-bit floats. Only the count of a sloppy phrase is the package's own. */
import type {
  AnalyzedDocument,
  AnalyzedField,
  BooleanQuery,
  FuzzyQuery,
  PhraseQuery,
  Query,
  TermSetQuery,
} from "../../src/index.ts";
import { PhraseCounter } from "../../src/scoring/phrase.ts";

/** The score of each document, or `undefined` where it does not match. */
type Scores = (number | undefined)[];

export function naiveScores(query: Query, documents: readonly AnalyzedDocument[]): Scores {
  if ("field" in query) {
    return leafScores(
      query,
      documents.map(({ fields }) => fields.find(({ name }) => name === query.field)),
    );
  }
  if (query.type === "boolean") return booleanScores(query, documents);
  if (query.type === "disMax") {
    return combine(
      query.queries.map((clause) => naiveScores(clause, documents)),
      documents.length,
      (found) => {
        const best = Math.max(...found);
        return best + (query.tieBreaker ?? 0) * (sum(found) - best);
      },
    );
  }
  if (query.type === "eachField") throw new Error("the model must not draw eachField");
  if (!("query" in query)) return documents.map(() => (query.type === "all" ? 1 : undefined));
  return naiveScores(query.query, documents).map((score) => {
    if (score === undefined) return undefined;
    return query.type === "boost" ? score * query.boost : query.score;
  });
}

function combine(lists: Scores[], length: number, join: (found: number[]) => number): Scores {
  return Array.from({ length }, (_, at) => {
    const found = lists.flatMap((scores) => scores[at] ?? []);
    return found.length === 0 ? undefined : join(found);
  });
}

function booleanScores(query: BooleanQuery, documents: readonly AnalyzedDocument[]): Scores {
  const [must, should, filter, mustNot] = [
    query.must,
    query.should,
    query.filter,
    query.mustNot,
  ].map((clauses = []) => clauses.map((clause) => naiveScores(clause, documents))) as [
    Scores[],
    Scores[],
    Scores[],
    Scores[],
  ];
  return documents.map((_, at) => {
    const found = (lists: Scores[]): number[] => lists.flatMap((scores) => scores[at] ?? []);
    const isMatch =
      found(must).length === must.length &&
      found(filter).length === filter.length &&
      found(mustNot).length === 0 &&
      found(should).length >= (query.minimumShouldMatch ?? 0) &&
      found([...must, ...filter, ...should]).length > 0;
    return isMatch ? sum(found([...must, ...should])) : undefined;
  });
}

type Fields = (AnalyzedField | undefined)[];

function leafScores(query: Extract<Query, { field: string }>, fields: Fields): Scores {
  if (query.type === "exists") return fields.map((field) => field && 1);
  if (query.type === "term") return termScores(fields, query.term, countOf(fields, query.term));
  if (query.type === "fuzzy") return fuzzyScores(query, fields);
  if (query.type !== "phrase")
    return fields.map((field) => (field?.terms.some((term) => isIn(query, term)) ? 1 : undefined));
  if (query.terms.length === 1)
    return leafScores({ type: "term", field: "", term: query.terms[0]! }, fields);
  return bm25(
    fields,
    query.terms.map((term) => countOf(fields, term)),
    (field) => phraseFrequency(query, field),
  );
}

function countOf(fields: Fields, term: string): number {
  return fields.filter((field) => field?.terms.includes(term)).length;
}

function termScores(fields: Fields, term: string, count: number): Scores {
  return bm25(fields, [count], ({ terms, positions }) => {
    const frequency = terms.filter((other) => other === term).length;
    return positions === undefined ? Math.min(1, frequency) : frequency;
  });
}

function bm25(
  fields: Fields,
  counts: number[],
  frequencyOf: (field: AnalyzedField) => number,
): Scores {
  const lengths = fields.flatMap((field) => (field?.positions?.length ? field.terms.length : []));
  const total = lengths.length || fields.length;
  const idf = sum(counts.map((count) => idfOf(fields, count)));
  return fields.map((field) => {
    const frequency = field === undefined ? 0 : frequencyOf(field);
    if (frequency === 0) return undefined;
    const { positions } = field!;
    const ratio = positions
      ? rounded(new Set(Array.from(positions)).size) / (sum(lengths) / total)
      : 1;
    return (idf * frequency) / (frequency + 1.2 * (0.25 + 0.75 * ratio));
  });
}

/** Of what exceeds 24, four bits are kept. */
function rounded(length: number): number {
  if (length < 24) return length;
  return 24 + Number.parseInt((length - 24).toString(2).replaceAll(/(?<=.{4})./g, "0"), 2);
}

function phraseFrequency(query: PhraseQuery, { terms, positions }: AnalyzedField): number {
  if (positions === undefined || query.terms.length === 0) return 0;
  const lists = query.terms.map((term) =>
    Array.from(positions).filter((_, at) => terms[at] === term),
  );
  const offsets = query.positions ?? query.terms.map((_, at) => at);
  if (!query.slop) {
    const isStart = (first: number): boolean =>
      lists.every((list, at) => list.includes(first - offsets[0]! + offsets[at]!));
    return lists[0]!.filter(isStart).length;
  }
  if (lists.some((list) => list.length === 0)) return 0;
  const counter = new PhraseCounter(query);
  for (const [at, list] of lists.entries())
    for (const position of list) counter.places[at]!.add(position);
  counter.begin();
  let frequency: number | undefined;
  while (frequency === undefined) frequency = counter.countSlice();
  return frequency;
}

function fuzzyScores(query: FuzzyQuery, fields: Fields): Scores {
  const word = Array.from(query.term);
  const fixed = word.slice(0, query.prefixLength ?? 0);
  const all = [...new Set(fields.flatMap((field) => field?.terms ?? []))]
    .filter((term) => term.startsWith(fixed.join("")))
    .map((term) => {
      const other = Array.from(term);
      const edits = distance(
        word.slice(fixed.length),
        other.slice(fixed.length),
        query.transpositions ?? true,
      );
      return { term, edits, boost: 1 - edits / Math.min(word.length, other.length) };
    })
    .filter(({ edits }) => edits <= query.maxEdits)
    .toSorted((left, right) => right.boost - left.boost || compareTerms(left.term, right.term));
  const similar = all.slice(0, query.maxExpansions ?? 50);
  const count = Math.max(...similar.map(({ term }) => countOf(fields, term)));
  const lists = similar.map(({ term, boost }) =>
    termScores(fields, term, count).map((score) => score && score * Math.max(0, boost)),
  );
  const rest = query.matchesAll === true ? all.slice(similar.length) : [];
  const restScore = 0.1 * Math.max(0, similar.at(-1)?.boost ?? 0) * idfOf(fields, count);
  const hasRest = (field: Fields[number]): boolean =>
    rest.some(({ term }) => field?.terms.includes(term));
  lists.push(fields.map((field) => (hasRest(field) ? restScore : undefined)));
  return combine(lists, fields.length, sum);
}

function idfOf(fields: Fields, count: number): number {
  const total = fields.filter((field) => field?.positions?.length).length || fields.length;
  return Math.log(1 + (total - count + 0.5) / (count + 0.5));
}

function beginsNearly(term: string, prefix: string, maxEdits: number): boolean {
  if (term.startsWith(prefix)) return true;
  const [characters, [first, ...typed]] = [Array.from(term), Array.from(prefix)];
  const beginnings = characters.map((_, at) => characters.slice(1, at + 1));
  return (
    characters[0] === first && beginnings.some((each) => distance(each, typed, true) <= maxEdits)
  );
}

function distance(left: string[], right: string[], transposes: boolean): number {
  const table = Array.from({ length: left.length + 1 }, (_, row) =>
    Array.from({ length: right.length + 1 }, (__, column) => row + column),
  );
  for (let row = 1; row <= left.length; row++) {
    for (let column = 1; column <= right.length; column++) {
      const isSwap =
        transposes &&
        row > 1 &&
        left[row - 1] === right[column - 2] &&
        left[row - 2] === right[column - 1];
      table[row]![column] = Math.min(
        table[row - 1]![column]! + 1,
        table[row]![column - 1]! + 1,
        table[row - 1]![column - 1]! + (left[row - 1] === right[column - 1] ? 0 : 1),
        isSwap ? table[row - 2]![column - 2]! + 1 : Infinity,
      );
    }
  }
  return table[left.length]![right.length]!;
}

function isIn(query: TermSetQuery, term: string): boolean {
  if (query.type === "terms") return query.terms.includes(term);
  if (query.type === "prefix") return beginsNearly(term, query.prefix, query.maxEdits ?? 0);
  if (query.type === "regexp") return term.startsWith(query.prefix ?? "") && query.test(term);
  if (query.type === "wildcard")
    return new RegExp(`^${query.pattern.replaceAll("?", ".").replaceAll("*", ".*")}$`, "u").test(
      term,
    );
  const holds = (bound: string | undefined, signs: number[]): boolean =>
    bound === undefined || signs.includes(compareTerms(term, bound));
  return (
    holds(query.gt, [1]) &&
    holds(query.gte, [0, 1]) &&
    holds(query.lt, [-1]) &&
    holds(query.lte, [-1, 0])
  );
}

export function compareTerms(left: string, right: string): number {
  return Buffer.compare(Buffer.from(left), Buffer.from(right));
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}

import type { Turns } from "@kvs/codec";
import { expect, test } from "vitest";
import { fixtureSize, repeats } from "../../../../tools/toolchain/seeds.ts";
import {
  type AnalyzedDocument,
  type AnalyzedField,
  type DocumentChange,
  InvertedIndex,
  type Match,
  PageCache,
  PendingDocuments,
  type Query,
  type Searcher,
} from "../../src/index.ts";
import { matches } from "../../src/scoring/matches.ts";
import { MapIndex, idOf, numberOf, randomOf, rowsOf } from "./index-fixture.ts";
import { compareTerms, naiveScores } from "./naive-search.ts";

const SEEDS = repeats(fixtureSize(4, 8));
const LETTERS = ["a", "b", "c", "é", "\uff21", "𝒳"];
const FIELDS = ["body", "body", "body", "bodyé", "tag"];

/** The documents by id, in the order in which they were last written. */
type Model = Map<number, AnalyzedDocument>;

class Generator {
  readonly below: (limit: number) => number;
  readonly #ids: number;

  constructor(seed: number) {
    this.below = randomOf(seed);
    this.#ids = [8, 60, 300][seed % 3]!;
  }

  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)]!;
  }

  some<T>(most: number, make: () => T): T[] {
    return Array.from({ length: this.below(most + 1) }, make);
  }

  word(): string {
    const letter = (): string => LETTERS[this.below(1 + this.below(LETTERS.length))]!;
    return letter() + this.some(this.below(4), letter).join("");
  }

  field(name: string): AnalyzedField {
    const terms = this.some(this.below(8) === 0 ? 70 : 6, () => this.word());
    const values = this.some(2, () => idOf(this.below(1000)));
    if (name === "tag") return { name, terms, values };
    let position = 0;
    const positions = terms.map((term, at) => {
      const isAlternative = at % 7 === 3 && term !== terms[at - 1];
      return (position += isAlternative ? 0 : this.pick([1, 1, 1, 1, 2, 200]));
    });
    return { name, terms, positions, values };
  }

  changes(): DocumentChange[] {
    const ids = new Set(this.some(this.pick([2, 10, 40]), () => this.below(this.#ids)));
    return [...ids].map((id) => {
      const names = [...new Set(FIELDS)].filter(() => this.below(4) > 0);
      const document =
        this.below(5) === 0 ? undefined : { fields: names.map((name) => this.field(name)) };
      return { id: idOf(id), document };
    });
  }

  query(depth: number): Query {
    if (depth === 0) return this.leaf();
    const clause = (): Query => this.query(this.below(depth));
    const rarely = (): Query[] => this.some(this.below(2), clause);
    return this.pick<() => Query>([
      () => ({ type: "boolean", should: this.some(5, clause) }),
      () => ({ type: "boolean", must: this.some(2, clause), should: this.some(2, clause) }),
      () => ({
        type: "boolean",
        must: rarely(),
        filter: rarely(),
        mustNot: rarely(),
        should: this.some(4, clause),
        minimumShouldMatch: this.below(3),
      }),
      () => ({ type: "disMax", queries: this.some(4, clause), tieBreaker: this.pick([0, 0.3, 1]) }),
      () => ({ type: "boost", query: clause(), boost: this.pick([0, 0.5, 3]) }),
      () => ({ type: "constant", query: clause(), score: this.pick([0, 0.7]) }),
    ])();
  }

  leaf(): Query {
    const field = this.pick(FIELDS);
    if (this.below(2) === 0) return { type: "term", field, term: this.word() };
    const bound = (): string | undefined => (this.below(3) === 0 ? this.word() : undefined);
    const terms = [this.pick(["a", "b"]), ...this.some(2, () => this.pick(["a", "a", "b", "aa"]))];
    return this.pick<() => Query>([
      () => ({ type: "phrase", field, terms }),
      () => ({ type: "phrase", field, terms, positions: terms.map((_, at) => 2 * at + 1) }),
      () => ({ type: "phrase", field, terms, slop: 1 + this.below(4) }),
      () => ({
        type: "fuzzy",
        field,
        term: this.word() + this.word(),
        maxEdits: this.below(3),
        prefixLength: this.below(this.below(4)),
        ...this.pick([{ maxExpansions: 3 }, { maxExpansions: 1, matchesAll: true }, {}]),
        transpositions: this.below(2) === 0,
      }),
      () => ({ type: "terms", field, terms: this.some(4, () => this.word()) }),
      () => ({ type: "prefix", field, prefix: this.word() }),
      () => ({ type: "prefix", field, prefix: this.word() + this.word(), maxEdits: this.below(3) }),
      () => ({
        type: "wildcard",
        field,
        pattern: this.some(4, () => this.pick(["a", "b", "𝒳", "*", "?"])).join(""),
      }),
      () => ({ type: "regexp", field, prefix: bound(), test: (term) => term.length === 3 }),
      () => ({ type: "range", field, gt: bound(), gte: bound(), lt: bound(), lte: bound() }),
      () => this.pick<Query>([{ type: "exists", field }, { type: "all" }, { type: "none" }]),
    ])();
  }
}

function changed(model: Model, changes: readonly DocumentChange[]): Model {
  const next = new Map(model);
  for (const { id, document } of changes) {
    next.delete(numberOf(id));
    if (document !== undefined) next.set(numberOf(id), document);
  }
  return next;
}

async function allOf(searcher: Searcher, query: Query): Promise<Match[]> {
  const found: Match[] = [];
  for await (const batch of searcher.all(query, { scores: true, values: ["tag"] }))
    found.push(...batch);
  return found;
}

async function compare(
  searcher: Searcher,
  model: Model,
  query: Query,
  limit: number,
): Promise<void> {
  const about = JSON.stringify(query);
  const scores = naiveScores(query, [...model.values()]);
  const expected = [...model].flatMap(([id, document], at) =>
    scores[at] === undefined ? [] : { id, document, score: scores[at] },
  );

  const all = await allOf(searcher, query);
  expect(
    all.map(({ id, values }) => `${numberOf(id)} ${values[0]!.join(" ")}`),
    about,
  ).toEqual(
    expected.map(
      ({ id, document }) =>
        `${id} ${(document.fields.find(({ name }) => name === "tag")?.values ?? []).join(" ")}`,
    ),
  );
  expect(
    all.filter(({ score }, at) => !(Math.abs(score - expected[at]!.score) <= 1e-5 * (1 + score))),
    about,
  ).toEqual([]);
  expect(await searcher.count(query), about).toBe(all.length);
  if (!about.includes("fuzzy")) {
    expect(
      [...model.values()].map((document) => matches(query, document)),
      about,
    ).toEqual(scores.map((score) => score !== undefined));
  }

  const first = await searcher.top(query, { limit });
  const second = await searcher.top(query, { limit, after: first.at(-1) });
  const ranked = all.toSorted((left, right) => right.score - left.score).slice(0, 2 * limit);
  const line = ({ id, number, score }: Omit<Match, "values">): string =>
    `${numberOf(id)} ${number} ${score}`;
  expect([...first, ...second].map(line), about).toEqual(ranked.map(line));

  const byId = all.toSorted(
    (left, right) => right.score - left.score || numberOf(left.id) - numberOf(right.id),
  );
  const start = await searcher.topById(query, { limit });
  const next = await searcher.topById(query, { limit, after: start.at(-1) });
  expect([...start, ...next].map(line), about).toEqual(byId.slice(0, 2 * limit).map(line));
}

/** The searcher is of no other use afterwards. */
async function compareRestricted(searcher: Searcher, query: Query, ids: number[]): Promise<void> {
  const isListed = ({ id }: Pick<Match, "id">): boolean => ids.includes(numberOf(id));
  const all = (await allOf(searcher, query)).filter(isListed);
  const best = (await searcher.topById(query, { limit: 1000 })).filter(isListed);

  await searcher.restrictTo(ids.map(idOf));

  expect(await allOf(searcher, query)).toEqual(all);
  expect(await searcher.count(query)).toBe(all.length);
  expect(await searcher.topById(query, { limit: 2 })).toEqual(best.slice(0, 2));
}

async function compareCompletions(searcher: Searcher, model: Model, prefix: string): Promise<void> {
  const counts = new Map<string, number>();
  for (const { fields } of model.values()) {
    for (const term of new Set(fields.find(({ name }) => name === "body")?.terms)) {
      if (term.startsWith(prefix)) counts.set(term, (counts.get(term) ?? 0) + 1);
    }
  }
  const expected = [...counts]
    .map(([term, count]) => ({ term, count }))
    .toSorted((left, right) => right.count - left.count || compareTerms(left.term, right.term));
  expect(await searcher.complete("body", prefix, 4)).toEqual(expected.slice(0, 4));
}

test.each(Array.from({ length: SEEDS }, (_, seed) => seed))(
  "after any replaces, deletes and slices of merges, a search gives what a scan gives: seed %i",
  async (seed) => {
    const make = new Generator(seed);
    const options = {
      hasTinyLimits: seed % 4 !== 3,
      cache: new PageCache(make.pick([0, 2000, 1 << 20])),
    };
    const stored = new MapIndex();
    const isSlow = (): boolean => seed % 2 === 0 && make.below(2) === 0;
    const rows = rowsOf(stored.map, isSlow);
    const turns: Turns = { wait: () => (isSlow() ? Promise.resolve() : undefined) };
    let index = new InvertedIndex(options);
    let model: Model = new Map();
    let past = { rows: rowsOf(new Map()), model };

    for (let step = 0; step < 40; step++) {
      if (make.below(6) === 0) index = new InvertedIndex(options); // another process goes on
      if (make.below(6) === 0) await index.replace(rows, make.changes(), turns); // a commit that fails
      if (make.below(6) === 0) await index.maintain(rows, turns);
      if (make.below(10) === 0) past = { rows: rowsOf(new Map(stored.map)), model };
      const changes = make.changes();
      stored.commit(await index.replace(rows, changes, turns));
      model = changed(model, changes);
      for (let slices = make.below(25); slices > 0; slices--)
        stored.commit((await index.maintain(rows, turns)) ?? []);

      const moment = make.below(5) === 0 ? past : { rows, model };
      const pending = make.below(2) === 0 ? make.changes() : [];
      const searcher = await index.open(
        moment.rows,
        turns,
        await PendingDocuments.of(pending, turns),
      );
      const seen = changed(moment.model, pending);
      expect(searcher.documentCount).toBe(seen.size);
      await compareCompletions(searcher, seen, make.pick(["", "a", "é"]));
      for (let left = 4; left > 0; left--)
        await compare(searcher, seen, make.query(make.below(4)), 1 + make.below(5));
      const listed = make.some(40, () => make.below(100));
      await compareRestricted(searcher, make.query(make.below(3)), listed);
      if (step % 13 !== 0) continue;
      const documents = [[...model].map(([id, document]) => ({ id: idOf(id), document }))];
      expect(await index.check(rows, turns, { documents, isPending: () => false })).toEqual({
        documentCount: model.size,
      });
    }

    await stored.replace([...model.keys()].map((id) => ({ id: idOf(id), document: undefined })));
    await stored.settle();
    expect([...stored.map.keys()]).toEqual(["01"]);
  },
);

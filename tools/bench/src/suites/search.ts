import { runCallers } from "../load.ts";
import { memoryOf } from "../process-memory.ts";
import { type Sample } from "../sample.ts";
import { type Make, contenderOn, once, onceFrom } from "../search/built-once.ts";
import { type TextIndex, kvsTexts, sqliteTexts } from "../search/text-indexes.ts";
import { type Texts, openTexts } from "../search/texts.ts";
import {
  type VectorIndex,
  type Vectors,
  kvsVectors,
  openVectors,
  pgvectorVectors,
} from "../search/vector-indexes.ts";
import { type Contender, type Measure, type RunContext, type Suite } from "../suite.ts";

/** An index with the queries for it. */
type Words = TextIndex & Pick<Texts, "queries">;
type Meanings = VectorIndex & Pick<Vectors, "queries">;
type BuildTexts = (given: Texts, context: RunContext) => Promise<TextIndex>;

/** Enough for a merge, so that its code is compiled too. */
const WARM_UP_TEXTS_MAX = 120_000;
/** SQLite scores every text with either word, and needs a tenth of a second for that. */
const ANY_QUERIES = 100;

const texts = once(openTexts);
const embeddedTexts: BuildTexts = (given, context) => kvsTexts("embedded", given, context);
const embedded = ofTexts(embeddedTexts);
const smallForTexts = ofTexts((given, context) => kvsTexts("small-server", given, context));
const sqlite = ofTexts(sqliteTexts);

const vectors = once(openVectors);
const server = ofVectors((given, context) => kvsVectors("server", given, context));
const smallForVectors = ofVectors((given, context) => kvsVectors("small-server", given, context));
const pgvector = ofVectors(async (given, context) => {
  const [ours, theirs] = [await server(context), await pgvectorVectors(given)];
  if (typeof ours === "string" || typeof theirs === "string") return theirs;
  return { ...theirs, note: `${ours.note}; ${theirs.note}` };
});

/**
 * Each sample of `search.index` builds an index of its own. Every other index is built once in a run: that build is the only
 * sample of its row, and the rows of queries share its result.
 */
export const searchSuite: Suite = {
  name: "search",
  description: "text search, embedded beside SQLite's FTS5; vectors, a server beside pgvector",
  prefixes: ["search", "vector"],
  measures: [
    {
      id: "search.index",
      unit: "docs/s",
      ...freshBuilds(embeddedTexts),
      peers: [{ name: "sqlite-fts5", ...freshBuilds(sqliteTexts) }],
    },
    row("search.query", "1/s", searches("all"), [embedded, "sqlite-fts5", sqlite]),
    {
      ...row("search.query-any", "1/s", searches("any"), [embedded, "sqlite-fts5", sqlite]),
      samples: 3,
    },
    ...inSmallServer("search", "index", smallForTexts, searches("all")),
    { ...row("vector.build", "docs/s", built, [server, "pgvector", pgvector]), samples: 1 },
    row("vector.query", "1/s", nearest, [server, "pgvector", pgvector]),
    ...inSmallServer("vector", "build", smallForVectors, nearest),
  ],
};

type Take<T> = (index: T, context: RunContext) => Promise<Sample> | Sample;

function row<T extends Words | Meanings>(
  id: string,
  unit: string,
  take: Take<T>,
  [ours, name, theirs]: readonly [ours: Make<T>, peer: string, theirs: Make<T>],
): Measure {
  return { id, unit, ...contenderOn(ours, take), peers: [{ name, ...contenderOn(theirs, take) }] };
}

function inSmallServer<T extends Words | Meanings>(
  prefix: string,
  buildName: string,
  make: Make<T>,
  queries: Take<T>,
): Measure[] {
  const peak: Take<T> = async (index, context) => {
    await queries(index, context);
    return { value: memoryOf(index.pid!).peakMb };
  };
  const id = `${prefix}.small-server`;
  return [
    { id: `${id}.${buildName}`, unit: "docs/s", samples: 1, ...contenderOn(make, built) },
    { id: `${id}.query`, unit: "1/s", ...contenderOn(make, queries) },
    { id: `${id}.rss-mb`, unit: "MB", better: "less", samples: 1, ...contenderOn(make, peak) },
  ];
}

function freshBuilds(build: BuildTexts): Contender {
  return contenderOn<Texts & { note?: undefined }>(texts, async (given, context) => {
    const count = context.isWarmUp
      ? Math.min(context.operations(given.count), WARM_UP_TEXTS_MAX)
      : given.count;
    const index = await build({ ...given, count }, context);
    await index.close();
    return index.built;
  });
}

function built(index: Words | Meanings): Sample {
  return index.built;
}

function searches(match: "all" | "any"): Take<Words> {
  return (index, context) => {
    const search = async (number: number): Promise<void> => {
      const words = index.queries[number]!;
      const found = await index.search(words, match);
      if (found.length === 0) throw new Error(`no text was found for "${words.join(" ")}"`);
    };
    const count = match === "any" ? ANY_QUERIES : index.queries.length;
    return runCallers(1, context.operations(count), search, index.pid);
  };
}

function nearest(index: Meanings, context: RunContext): Promise<Sample> {
  const { queries, pid } = index;
  const search = (number: number): Promise<unknown> =>
    index.nearest(queries[number % queries.length]!);
  return runCallers(1, context.operations(2 * queries.length), search, pid);
}

function ofTexts(build: BuildTexts): Make<Words> {
  return onceFrom(texts, async (given, context) => ({
    ...(await build(given, context)),
    queries: given.queries,
  }));
}

function ofVectors(
  build: (given: Vectors, context: RunContext) => Promise<VectorIndex | string>,
): Make<Meanings> {
  return onceFrom(vectors, async (given, context) => {
    const index = await build(given, context);
    return typeof index === "string" ? index : { ...index, queries: given.queries };
  });
}

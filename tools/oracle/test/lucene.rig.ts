/**
 * Compares the rankings of `$search` with those of Lucene on the same texts. It needs Debian's default-jdk-headless, liblucene8-java and
 * wordnet-base. If CRANFIELD_DIR names a folder with cran.all.1400, cran.qry and cranqrel, it also compares nDCG@10 on the Cranfield
 * collection, whose licence does not let us include it.
 */
import { execFileSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { type Random, createRandom, pick } from "@kvs/env/internal";
import { open } from "@kvs/query";
import { expect, test } from "vitest";
import { findProgram } from "../../toolchain/rigs.config.ts";

const JAVA = findProgram("java");
const JARS = ["core", "analyzers-common", "queryparser"].map((name) =>
  fromDebian(
    `maven-repo/org/apache/lucene/lucene-${name}/8.x/lucene-${name}-8.x.jar`,
    "liblucene8-java",
  ),
);
const CRANFIELD = process.env["CRANFIELD_DIR"];
const QUERIES_OF_A_KIND = 100;
const TIMEOUT_MS = 900_000;

interface Text {
  readonly title: string;
  readonly body: string;
}

interface Hit {
  readonly _id: number;
  readonly score: number;
}

/** The two answers to a query. */
interface Rankings {
  readonly query: string;
  readonly ours: readonly Hit[];
  /** Lucene's. */
  readonly top: readonly Hit[];
  /** Lucene's scores for the documents of `ours`, or -1 where it finds no match. */
  readonly scoresOfOurs: readonly number[];
}

/** Each makes a query from adjacent words of one text, and a word of another. */
const KINDS: Readonly<Record<string, (words: readonly string[], other: string) => string>> = {
  "one term": ([a]) => a!,
  terms: ([a, , c], other) => `${a} ${c} ${other}`,
  fields: ([a, b], other) => `title:${a}^3 ${a} ${b} title:${other}`,
  phrases: ([a, b, c]) => `"${a} ${b}" "${a} ${b} ${c}"`,
  "sloppy phrases": ([a, b, c]) => `"${a} ${c}"~2 "${c} ${b} ${a}"~5`,
  prefixes: ([a, b]) => `+${a!.slice(0, 4)}* ${b}`,
  wildcards: ([a, b]) => `+${a![0]}?${a!.slice(2, 4)}*${a!.slice(4).slice(-1)} ${b}`,
  "fuzzy terms": ([a, b]) =>
    `${a!.slice(0, 2)}${a![3]}${a![2]}${a!.slice(4)}~${1 + (b!.length % 2)}`,
  boolean: ([a, b, c], other) => `(${a} OR ${other}) AND (${b} OR ${c}^2) AND NOT title:${c}`,
};

test.each(["english", "standard"])(
  "with lucene.%s, at least 95 in 100 queries of each kind have Lucene's top ten in WordNet",
  async (analyzer) => {
    const texts = readWordNet();
    const random = createRandom(1);
    const kinds = Object.entries(KINDS);
    const queries = kinds.flatMap(([, make]) =>
      Array.from({ length: QUERIES_OF_A_KIND }, () =>
        make(wordsOf(texts, random), wordsOf(texts, random)[0]!),
      ),
    );

    const all = await rank(analyzer, texts, queries);

    for (const [at, [kind]] of kinds.entries()) {
      const ofKind = all.slice(at * QUERIES_OF_A_KIND, (at + 1) * QUERIES_OF_A_KIND);
      const others = ofKind.filter((each) => !hasSameTop(each));
      const [scored, found] = [hasSameScores, hasHits].map((is) => ofKind.filter(is).length);
      console.log(
        `${analyzer}, ${kind}: ${ofKind.length - others.length} same top ten, ${scored} same scores, ${found} with hits`,
      );
      expect
        .soft(others.length, `${kind}: ${JSON.stringify(others[0])}`)
        .toBeLessThanOrEqual(0.05 * ofKind.length);
      expect.soft(found, kind).toBeGreaterThan(0.5 * ofKind.length);
    }
  },
  TIMEOUT_MS,
);

if (CRANFIELD !== undefined) {
  test(
    "nDCG@10 on Cranfield is within 0.01 of Lucene's",
    async () => {
      const read = (name: string): string => readFileSync(join(CRANFIELD, name), "latin1");
      const texts = recordsOf(read("cran.all.1400"));
      const queries = recordsOf(read("cran.qry")).map(({ body }) => {
        const words = body.replaceAll(/\W+/g, " ");
        return `title:(${words}) body:(${words})`;
      });
      // A line has a query and a document, both counted from 1, and a grade from 1, the best, to 4.
      const gains = queries.map(() => new Map<number, number>());
      for (const line of read("cranqrel").trim().split("\n")) {
        const [query, document, grade] = line.trim().split(/\s+/).map(Number);
        if (grade! > 0) gains[query! - 1]!.set(document! - 1, 5 - grade!);
      }

      const all = await rank("english", texts, queries);

      const [ours, theirs] = (["ours", "top"] as const).map(
        (side) =>
          all.reduce((sum, each, at) => sum + ndcgOf(each[side], gains[at]!), 0) / all.length,
      );
      const same = all.filter(hasSameTop).length;
      console.log(
        `nDCG@10: KVS ${ours!.toFixed(4)}, Lucene ${theirs!.toFixed(4)}; ${same} of ${all.length} same top ten`,
      );
      expect(theirs).toBeGreaterThan(0.3);
      expect(Math.abs(ours! - theirs!)).toBeLessThan(0.01);
    },
    TIMEOUT_MS,
  );
}

async function rank(
  analyzer: string,
  texts: readonly Text[],
  queries: readonly string[],
): Promise<Rankings[]> {
  const folder = mkdtempSync(join(tmpdir(), "kvs-lucene-"));
  try {
    const ours = await rankByKvs(join(folder, "kvs"), analyzer, texts, queries);
    const files = [join(folder, "texts"), join(folder, "queries")] as const;
    writeFileSync(files[0], texts.map(({ title, body }) => `${title}\t${body}\n`).join(""));
    writeFileSync(
      files[1],
      queries.map((query, at) => [query, ...ours[at]!.map(({ _id }) => _id)].join("\t")).join("\n"),
    );
    const words = [
      "-cp",
      JARS.join(delimiter),
      join(import.meta.dirname, "LuceneRanking.java"),
      analyzer,
      ...files,
    ];
    const lines = execFileSync(JAVA, words, { encoding: "utf8", maxBuffer: 1 << 26 }).split("\n");
    return queries.map((query, at) => ({
      ...(JSON.parse(lines[at]!) as Rankings),
      query,
      ours: ours[at]!,
    }));
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** The last texts are written after the build, so the queries meet packed and pending documents. */
async function rankByKvs(
  path: string,
  analyzer: string,
  texts: readonly Text[],
  queries: readonly string[],
): Promise<Hit[][]> {
  await using database = await open(path);
  const collection = database.collection<object, number>("texts");
  const documents = texts.map((text, _id) => ({ _id, ...text }));
  const late = documents.splice(-500);
  while (documents.length > 0) await collection.insertMany(documents.splice(0, 10_000));
  const definition = { analyzer: `lucene.${analyzer}`, mappings: { dynamic: true } };
  await collection.createIndex({ "$**": "search" }, { name: "default", definition });
  await collection.insertMany(late);
  const found: Hit[][] = [];
  for (const query of queries) {
    const pipeline = [
      { $search: { queryString: { query, defaultPath: "body" } } },
      { $limit: 10 },
      { $project: { score: { $meta: "searchScore" } } },
    ];
    found.push(await collection.aggregate<Hit>(pipeline).toArray());
  }
  return found;
}

/** Documents with equal scores may change places, also with those that come after the tenth. */
function hasSameTop({ top, scoresOfOurs }: Rankings): boolean {
  return (
    top.length === scoresOfOurs.length &&
    top.every(({ score }, at) => isNear(score, scoresOfOurs[at]!))
  );
}

function hasSameScores({ top, ours }: Rankings): boolean {
  return top.length === ours.length && top.every(({ score }, at) => isNear(score, ours[at]!.score));
}

function hasHits({ top }: Rankings): boolean {
  return top.length > 0;
}

function isNear(left: number, right: number): boolean {
  return Math.abs(left - right) <= 1e-5 * left;
}

function ndcgOf(hits: readonly Hit[], gains: ReadonlyMap<number, number>): number {
  const discounted = (list: readonly number[]): number =>
    list.reduce((sum, gain, at) => sum + gain / Math.log2(at + 2), 0);
  const best = [...gains.values()].toSorted((left, right) => right - left).slice(0, 10);
  return discounted(hits.map(({ _id }) => gains.get(_id) ?? 0)) / discounted(best);
}

/** Three adjacent words, of which the first has at least five letters. */
function wordsOf(texts: readonly Text[], random: Random): string[] {
  for (;;) {
    const runs = [
      ...pick(random, texts).body.matchAll(/(?=\b([a-z]{5,}) ([a-z]+) ([a-z]{4,})\b)/g),
    ];
    if (runs.length > 0) return pick(random, runs).slice(1);
  }
}

/** The first word of each set of synonyms, and its definition: see wndb(5). */
function readWordNet(): Text[] {
  return ["noun", "verb", "adj", "adv"].flatMap((part) =>
    readFileSync(fromDebian(`wordnet/data.${part}`, "wordnet-base"), "latin1")
      .split("\n")
      .filter((line) => line.includes(" | "))
      .map((line) => ({
        title: line.split(" ")[4]!.replaceAll("_", " "),
        body: line.slice(line.indexOf(" | ") + 3),
      })),
  );
}

/** A record begins with a line ".I number". The line ".T" precedes its title, and ".W" its text. */
function recordsOf(file: string): Text[] {
  const part = (record: string, pattern: RegExp): string =>
    (pattern.exec(record)?.[1] ?? "").replaceAll(/\s+/g, " ");
  return file
    .split(/^\.I .*$/m)
    .slice(1)
    .map((record) => ({
      title: part(record, /^\.T$(.*?)^\.A$/ms),
      body: part(record, /^\.W$(.*)/ms),
    }));
}

function fromDebian(path: string, name: string): string {
  const file = join("/usr/share", path);
  if (existsSync(file)) return file;
  throw new Error(`${file} is missing: on Debian, run "apt-get install ${name}".`);
}

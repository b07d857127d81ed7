import { encodeDocument } from "@kvs/codec";
import { isKvsError, pick, sleep } from "@kvs/env";
import { type Database, type DatabaseExecutor, Encoded, type Transaction } from "@kvs/protocol";
import { type ClusterClient, hadNoEffect } from "../cluster/cluster-client.ts";
import { type Workload } from "../cluster/workload.ts";
import { type Documents, drawSome, drawTransaction } from "../documents/workloads/collections.ts";
import { PREPARED_PREFIX, commitPrepared } from "../documents/workloads/owned-things.ts";
import { ARTICLES, type Article, articlesOf, drawPlace, drawSearch, drawText } from "./articles.ts";

/** The documents of one owner at most. */
const SLOTS = 24;
/** Steps for which all clients try to claim the same word. */
const STEPS_PER_CLAIM = 25;
/** The owner of the claims. */
const NOBODY = -1;
/** After the last fault, builds of some hundred documents end within this time. */
const BUILD_MS = 30_000;
const LOOK_MS = 100;
const AUDIT_SEARCHES = 12;

/** Each has two definitions that give the same matches. One replaces the other. */
const INDEXES = [
  (variant: number) => ({
    name: "words",
    key: [["text", "search"]],
    weights: { text: 1 + variant },
  }),
  (variant: number) => ({
    name: "near",
    key: [["place", "vector"]],
    dimensions: 4,
    similarity: "euclidean",
    recall: variant === 0 ? 0.95 : 0.9,
  }),
];

/**
 * Writes and searches one collection, while its search index and its vector index are dropped, built and replaced.
 *
 * 1. In a transaction with a snapshot, a search of the whole collection gives what a scan gives, with the transaction's writes.
 * 2. One client at a time writes for an owner. So a search for that owner's documents gives what a scan gives afterwards, on
 *    any node and at any isolation level. An owner is given up when a write of it has an unknown outcome.
 * 3. A serializable transaction claims a word if its search finds no claim of it. No word is claimed twice.
 */
export class SearchedArticles implements Workload {
  readonly weight = 300;
  readonly #idle: number[] = [];
  #ownerCount = 0;
  #steps = 0;

  async step(client: ClusterClient): Promise<void> {
    const step = this.#steps++;
    const choice = client.random.nextFloat();
    if (choice < 0.06) await commitPrepared(client); // their clients may have died
    if (choice < 0.06 || step < 4) await changeIndex(client, choice < 0.02);
    else if (choice < 0.18) await claim(client, step);
    else await this.#asOwner(client, step);
  }

  async audit(client: ClusterClient): Promise<string[]> {
    const { database, environment } = client;
    const articles = articlesOf(database);
    await commitPrepared(client);
    for (const index of INDEXES) await build(database, index(0));
    const endMs = environment.clock.monotonicMs() + BUILD_MS;
    while ((await articles.indexes()).some(({ state }) => state !== "ready")) {
      if (environment.clock.monotonicMs() > endMs) return ["a build of the articles does not end"];
      await sleep(environment.clock, LOOK_MS);
    }
    for (let count = 0; count < AUDIT_SEARCHES; count++)
      if (!(await compare(client, articles, undefined)))
        return ["an index of the articles is missing"];
    const claims = (await scan(articles, NOBODY)).map(({ text }) => text);
    return new Set(claims).size === claims.length
      ? []
      : [`a word is claimed twice: ${claims.join()}`];
  }

  async #asOwner(client: ClusterClient, step: number): Promise<void> {
    const { random, database } = client;
    const owner = this.#idle.shift() ?? this.#ownerCount++;
    const choice = random.nextFloat();
    if (choice < 0.04) await prepare(client, owner, `${PREPARED_PREFIX}${step}`);
    else {
      try {
        if (choice < 0.5) await write(client, articlesOf(database), owner);
        else if (choice < 0.75) {
          const options = drawTransaction(client);
          const whose = options.isolation === "read-committed" ? owner : undefined;
          await database.transaction((tx) => writeAndSearch(client, tx, owner, whose), options);
        }
        await compare(client, articlesOf(database), owner);
      } catch (error) {
        if (hadNoEffect(error)) this.#idle.push(owner);
        throw error;
      }
    }
    this.#idle.push(owner);
  }
}

async function write(
  { random, notes }: ClusterClient,
  articles: Documents,
  owner: number,
): Promise<void> {
  const drawId = (): string => `${owner}-${random.below(SLOTS)}`;
  const put = () => {
    const place = random.chance(0.9) && { place: drawPlace(random) };
    const replacement = { owner, text: drawText(random, owner), ...place };
    return { replaceOne: { filter: { _id: drawId() }, replacement, upsert: true } };
  };
  const some = { _id: { $in: drawSome(random, 6, drawId) } };
  await pick<() => Promise<unknown>>(random, [
    () => articles.bulkWrite([put()]),
    () => articles.bulkWrite(drawSome(random, 6, put)),
    () => articles.bulkWrite(drawSome(random, 12, put)),
    () => articles.updateOne({ _id: drawId() }, { $set: { text: drawText(random, owner) } }),
    () => articles.updateMany(some, { $set: { place: drawPlace(random) } }),
    () => articles.updateMany(some, { $inc: { unindexed: 1 } }),
    () =>
      articles.updateOne({ _id: drawId() }, { $unset: { [pick(random, ["text", "place"])]: 1 } }),
    () => articles.deleteMany(some),
  ])();
  notes.probe("articles-written");
}

/** @param whose As `compare` takes it. */
async function writeAndSearch(
  client: ClusterClient,
  tx: Transaction,
  owner: number,
  whose: number | undefined,
): Promise<void> {
  for (let left = client.random.below(3); left >= 0; left--) {
    const savepoint = client.random.chance(0.2) ? await tx.savepoint() : undefined;
    if (client.random.chance(0.8)) await write(client, articlesOf(tx), owner);
    await client.pause();
    await compare(client, articlesOf(tx), whose);
    if (savepoint !== undefined) await tx.rollbackTo(savepoint);
  }
}

/** The pending rows of a prepared transaction are committed after those of later writes, perhaps by another leader. */
async function prepare(client: ClusterClient, owner: number, id: string): Promise<void> {
  const { database, environment, random, notes } = client;
  const tx = await database.begin();
  try {
    await write(client, articlesOf(tx), owner);
  } catch (error) {
    await tx.rollback();
    throw error;
  }
  await tx.prepare(id);
  notes.probe("articles-prepared");
  await sleep(environment.clock, random.below(100));
  await database.commitPrepared(id);
}

async function claim(client: ClusterClient, step: number): Promise<void> {
  const query = `claim${Math.floor(step / STEPS_PER_CLAIM)}`;
  const body = async (tx: Transaction): Promise<void> => {
    const stage = { $search: { index: "words", text: { path: "text", query } } };
    if ((await search(articlesOf(tx), stage))?.length !== 0) return;
    await sleep(client.environment.clock, client.random.below(100));
    await articlesOf(tx).update(`claim-${step}`, { owner: NOBODY, text: query }, { upsert: true });
    client.notes.probe("word-claimed");
  };
  await client.database.transaction(body, {
    ...drawTransaction(client),
    isolation: "serializable",
  });
}

/**
 * @param owner `undefined` for the whole collection.
 * @returns False if the index is not ready.
 */
async function compare(
  { random, notes }: ClusterClient,
  articles: Documents,
  owner: number | undefined,
): Promise<boolean> {
  const drawn = drawSearch(random, owner);
  const found = await search(articles, drawn.stage);
  if (found === undefined) return false;
  const problem = drawn.judge(found, await scan(articles, owner));
  if (problem !== undefined)
    notes.broke("a search gives what a scan gives", `${JSON.stringify(drawn.stage)} ${problem}`);
  if (found.length > 0) notes.probe(`found-by.${Object.keys(drawn.stage)[0]}`);
  return true;
}

/** @returns `undefined` if the index is not ready. */
function search(articles: Documents, stage: object): Promise<Article[] | undefined> {
  return articles
    .aggregate<Article>([stage])
    .toArray()
    .catch((error: unknown) => {
      if (!isKvsError(error, "INDEX_NOT_FOUND", "INDEX_NOT_READY")) throw error;
      return undefined;
    });
}

async function scan(articles: Documents, owner: number | undefined): Promise<Article[]> {
  const filter = owner === undefined ? {} : { owner };
  return (await articles.find({ filter }).toArray()) as unknown as Article[];
}

/** Mostly it finds the index as it is. Nobody waits for the builds, so that all clients keep writing during them. */
async function changeIndex(
  { database, random, notes }: ClusterClient,
  changes: boolean,
): Promise<void> {
  if (changes) {
    const definition = pick(random, INDEXES)(random.below(2));
    if (random.chance(0.5) && (await articlesOf(database).dropIndex(definition.name)))
      notes.probe("search-index-dropped");
    await build(database, definition);
    return;
  }
  const names = new Set((await articlesOf(database).indexes()).map(({ name }) => name));
  for (const index of INDEXES) if (!names.has(index(0).name)) await build(database, index(0));
}

/** Begins to build an index, in place of another with its name. */
async function build(database: Database, definition: object): Promise<void> {
  const { executor } = database as Database & { readonly executor: DatabaseExecutor };
  const encoded = new Encoded(encodeDocument(definition as never));
  await executor.execute({ type: "replaceIndex", collection: ARTICLES, definition: encoded }, {});
}

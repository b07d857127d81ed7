/** Libraries that were written for Atlas Search, unchanged, against a server on loopback. No test waits for an index. */
import { MongoMemoryServer } from "@kvs/memory-server-app";
import { Document } from "@langchain/core/documents";
import type { EmbeddingsInterface } from "@langchain/core/embeddings";
import { MongoDBAtlasVectorSearch } from "@langchain/mongodb";
import { MongoClient } from "mongodb";
import { Schema, createConnection } from "mongoose";
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";

const TOPICS = ["cat", "dog", "fish", "ship"];

/** A stand-in for an embedding model, which knows no meaning: it counts four words. */
function standInEmbedding(text: string): number[] {
  return TOPICS.map((topic) => text.split(topic).length - 1 + 0.01);
}

const STAND_IN: EmbeddingsInterface = {
  embedQuery: (text) => Promise.resolve(standInEmbedding(text)),
  embedDocuments: (texts) => Promise.resolve(texts.map(standInEmbedding)),
};

const TEXTS = [
  ["a cat", 2020],
  ["a cat, a cat and a cat with a fish", 2021],
  ["a cat and a dog", 2022],
  ["a dog", 2023],
  ["a ship with a fish", 2024],
] as const;

let server: MongoMemoryServer;
let client: MongoClient;

beforeAll(async () => {
  // With one of these variables, LangChain would send each call to its maker's service.
  for (const name of Object.keys(process.env))
    if (/^LANG(?:CHAIN|SMITH)_/.test(name)) vi.stubEnv(name, undefined);
  server = await MongoMemoryServer.create();
  client = await new MongoClient(server.getUri()).connect();
});

afterAll(async () => {
  await client.close();
  await server.stop();
});

describe("LangChain's MongoDBAtlasVectorSearch", () => {
  let storeCount = 0;

  /** The index is the one that LangChain's documentation has its users create. */
  async function newStore(ids?: string[]): Promise<MongoDBAtlasVectorSearch> {
    const collection = await client.db("langchain").createCollection(`texts${storeCount++}`);
    const fields = [
      { type: "vector", path: "embedding", numDimensions: TOPICS.length, similarity: "cosine" },
      { type: "filter", path: "year" },
    ];
    const indexName = "vector_index";
    await collection.createSearchIndex({
      name: indexName,
      type: "vectorSearch",
      definition: { fields },
    });
    // Its types name an older driver than the one that made this collection.
    const store = new MongoDBAtlasVectorSearch(STAND_IN, {
      collection: collection as never,
      indexName,
    });
    const documents = TEXTS.map(
      ([pageContent, year]) => new Document({ pageContent, metadata: { year } }),
    );
    await store.addDocuments(documents, ids && { ids });
    return store;
  }

  function yearsOf(documents: readonly Document[]): unknown[] {
    return documents.map(({ metadata }): unknown => metadata["year"]);
  }

  test("finds the nearest texts, with Atlas's scores", async () => {
    const store = await newStore();

    const found = await store.similaritySearchWithScore("cat", 3);

    expect(yearsOf(found.map(([document]) => document))).toEqual([2020, 2021, 2022]);
    const cosines = [1, 3 / Math.sqrt(10), Math.SQRT1_2];
    expect(found.map(([, score]) => score)).toEqual(
      cosines.map((cosine): unknown => expect.closeTo((1 + cosine) / 2, 1.8)),
    );
    expect(found[0]![0]).toMatchObject({ pageContent: "a cat" });
    expect(found[0]![0].metadata).not.toHaveProperty("embedding");
  });

  test("filters before and after the search", async () => {
    const store = await newStore();

    const before = await store.similaritySearch("cat", 2, { preFilter: { year: { $gte: 2021 } } });
    const postFilterPipeline = [{ $match: { year: { $gte: 2021 } } }];
    const after = await store.similaritySearch("cat", 2, { postFilterPipeline });

    expect([yearsOf(before), yearsOf(after)]).toEqual([[2021, 2022], [2021]]);
  });

  test("replaces and deletes documents by their ids", async () => {
    const store = await newStore(["a", "b", "c", "d", "e"]);

    const replacement = new Document({ pageContent: "a ship", metadata: { year: 2025 } });
    await store.addDocuments([replacement], { ids: ["a"] });
    await store.delete({ ids: ["b", "d"] });

    expect(yearsOf(await store.similaritySearch("ship", 10))).toEqual([2025, 2024, 2022]);
  });

  test("prefers a different text to a similar one in a search by maximal marginal relevance", async () => {
    const store = await newStore();

    const options = { k: 2, fetchK: 4, lambda: 0.1 };
    const found = await store.maxMarginalRelevanceSearch("cat", options);

    expect(yearsOf(found)).toEqual([2020, 2024]);
  });

  test("serves as a retriever", async () => {
    const store = await newStore();

    const retriever = store.asRetriever({ k: 1, filter: { preFilter: { year: { $lt: 2023 } } } });

    expect(await retriever.invoke("dog")).toMatchObject([{ pageContent: "a cat and a dog" }]);
  });
});

test("mongoose creates a schema's search index at each start, and syncIndexes keeps it", async () => {
  const connection = await createConnection(server.getUri("mongoose")).asPromise();
  onTestFinished(() => connection.close());
  const schema = new Schema({ title: { type: String, index: true } }, { autoSearchIndex: true });
  schema.searchIndex({ name: "titles", definition: { mappings: { dynamic: true } } });
  const Film = connection.model("Film", schema);
  await Film.init();
  await Film.create([{ title: "The Birds" }, { title: "Rear Window" }]);

  const [names, dropped] = [await Film.createSearchIndexes(), await Film.syncIndexes()];

  expect([names, dropped]).toEqual([["titles"], []]);
  expect(await Film.listSearchIndexes()).toMatchObject([{ name: "titles", queryable: true }]);
  const found = Film.aggregate().search({
    index: "titles",
    text: { query: "birds", path: "title" },
  });
  expect(await found).toMatchObject([{ title: "The Birds" }]);
});

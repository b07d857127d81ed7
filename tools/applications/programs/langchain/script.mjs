/**
 * Conversations, agents' checkpoints and a vector store of LangChain and LangGraph. No model takes part.
 * The last step needs Atlas Search, so a plain `mongod` fails it.
 */
import assert from "node:assert/strict";
import { Command, MessagesAnnotation, START, StateGraph, interrupt } from "@langchain/langgraph";
import { MongoDBSaver, MongoDBStore } from "@langchain/langgraph-checkpoint-mongodb";
import { MongoDBAtlasVectorSearch, MongoDBChatMessageHistory } from "@langchain/mongodb";
import { MongoClient } from "mongodb";
import { USERS, database, everyUser, finish, step, uri } from "../steps.mjs";

// With one of these variables, LangChain would send each call to its maker's service.
for (const name of Object.keys(process.env)) {
  if (/^LANG(?:CHAIN|SMITH)_/.test(name)) delete process.env[name];
}

const client = await new MongoClient(uri).connect();
const db = client.db();
const textsOf = (messages) => messages.map(({ content }) => content);

await step("each conversation keeps its messages in order", async () => {
  const collection = db.collection("conversations");
  await everyUser(async (user) => {
    const history = new MongoDBChatMessageHistory({ collection, sessionId: `chat ${user}` });
    await history.addUserMessage(`I am ${user}`);
    await history.addAIMessage(`Hello, ${user}`);
    assert.deepEqual(textsOf(await history.getMessages()), [`I am ${user}`, `Hello, ${user}`]);
    await history.clear();
  });
  assert.equal(await collection.countDocuments(), 0);
});

const newSaver = () => new MongoDBSaver({ client, dbName: database, ttl: 3600 });
const threadOf = (user) => ({ configurable: { thread_id: `thread ${user}` } });
const newAgent = () =>
  new StateGraph(MessagesAnnotation)
    .addNode("draft", () => ({ messages: [{ role: "ai", content: "a draft" }] }))
    .addNode("approve", () => ({ messages: [{ role: "human", content: interrupt("Send it?") }] }))
    .addEdge(START, "draft")
    .addEdge("draft", "approve")
    .compile({ checkpointer: newSaver() });

await step("an agent waits for approval, and another continues from its checkpoint", async () => {
  assert.deepEqual(await newSaver().setup(), []);
  await everyUser(async (user) => {
    await newAgent().invoke({ messages: [`task ${user}`] }, threadOf(user));
    assert.deepEqual((await newAgent().getState(threadOf(user))).next, ["approve"]);
    const { messages } = await newAgent().invoke(new Command({ resume: "yes" }), threadOf(user));
    assert.deepEqual(textsOf(messages), [`task ${user}`, "a draft", "yes"]);
  });
});

await step("a thread's checkpoints are listed from the newest, and deleted", async () => {
  assert.equal(await db.collection("checkpoints").countDocuments(), 4 * USERS);
  await everyUser(async (user) => {
    const states = await Array.fromAsync(newAgent().getStateHistory(threadOf(user)));
    assert.deepEqual(
      states.map(({ metadata }) => metadata.step),
      [2, 1, 0, -1],
    );
    await newSaver().deleteThread(`thread ${user}`);
  });
  assert.equal(await db.collection("checkpoints").countDocuments(), 0);
});

await step("memories are replaced, and found by their namespace and a filter", async () => {
  const store = new MongoDBStore({ client, dbName: database });
  await store.start();
  await everyUser(async (user) => {
    const namespace = ["memories", `user ${user}`];
    await store.put(namespace, "food", { weight: 1 });
    await store.put(namespace, "city", { weight: 2 });
    await store.put(namespace, "food", { weight: 3 });
    const found = await store.search(namespace, { filter: { weight: { $gt: 2 } } });
    assert.deepEqual(
      found.map(({ key, value }) => [key, value]),
      [["food", { weight: 3 }]],
    );
  });
  assert.equal((await store.listNamespaces({ prefix: ["memories"] })).length, USERS);
});

await step("each finds the nearest of their own texts", async () => {
  // This stand-in for an embedding model counts three words.
  const embed = (text) => ["cat", "dog", "ship"].map((word) => text.split(word).length - 0.99);
  const embeddings = {
    embedQuery: async (text) => embed(text),
    embedDocuments: async (texts) => texts.map(embed),
  };
  const collection = await db.createCollection("texts");
  const fields = [
    { type: "vector", path: "embedding", numDimensions: 3, similarity: "cosine" },
    { type: "filter", path: "user" },
  ];
  await collection.createSearchIndex({ type: "vectorSearch", definition: { fields } });
  const store = new MongoDBAtlasVectorSearch(embeddings, { collection });
  await everyUser(async (user) => {
    const texts = ["a ship", "a cat and a dog", "a cat"];
    await store.addDocuments(texts.map((pageContent) => ({ pageContent, metadata: { user } })));
    const found = await store.similaritySearch("cat", 2, { preFilter: { user } });
    assert.deepEqual(
      found.map(({ pageContent, metadata }) => `${metadata.user}: ${pageContent}`),
      [`${user}: a cat`, `${user}: a cat and a dog`],
    );
  });
});
finish();

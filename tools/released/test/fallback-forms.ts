/**
 * Formats 17 to 20 improve what format 16 can store already. Beside a node of that format, a request is therefore not refused: it
 * gets the earlier form, which both programs must read and write alike.
 */
import { connect } from "@kvs/client";
import { createNodeEnvironment } from "@kvs/node";
import { type Database } from "@kvs/protocol";
import { checkIndexes, openEngine } from "@kvs/query/engine";
import { freePorts } from "@kvs/server-app/testing";
import { type ChangeStreamOptions, type Db, MongoClient } from "mongodb";
import { expect, vi } from "vitest";
import { PATIENCE_MS, RunningNodes, type ServerProgram } from "./running-nodes.ts";

const PATIENCE = { timeout: PATIENCE_MS };
const IMAGES = { changeStreamPreAndPostImages: { enabled: true } };

/** Takes a cluster of the release half way through an upgrade, back, and then all the way. */
export async function upgradeWithFallbacks(folder: string, released: ServerProgram): Promise<void> {
  await using nodes = await RunningNodes.start(folder, ["n1", "n2"], released);
  await nodes.whenWhole();
  const ports = await freePorts(2);
  await using first = driverAt(ports[0]!);
  await using second = driverAt(ports[1]!);
  const [n1, n2] = [first.db("default"), second.db("default")];
  await using database = await connect(nodes.url, { timeoutMs: PATIENCE_MS });
  const restart = async (name: string, program?: ServerProgram): Promise<void> => {
    await nodes.stop(name);
    await nodes.start(name, program, ["--mongodb-port", `${ports[nodes.names.indexOf(name)]}`]);
    await nodes.whenWhole();
  };
  /** A busy machine may elect the other node at any time, so `act` must be safe to repeat. */
  const ledBy = <T>(name: string, act: () => Promise<T>): Promise<T> =>
    vi.waitFor(async () => {
      await database.cluster().transferLeadership(name);
      return act();
    }, PATIENCE_MS);
  await restart("n1");
  await restart("n2", released);

  const resumeAfter = await ledBy("n1", () => currentToken(n1));
  await ledBy("n1", () => createForms(database, n1, "early"));
  await writeForms(database, "early");
  await ledBy("n2", () => database.kv.put("leader", "n2"));
  await writeForms(database, "early");

  for (const node of [n1, n2]) {
    await expect.poll(() => readForms(node, "early"), PATIENCE).toEqual(earlierAnswers(2));
    expect(await firstEvents(node, 2, { resumeAfter })).toEqual(["insert", "insert"]);
  }
  const expanded = await firstEvents(n1, 3, { resumeAfter, showExpandedEvents: true });
  expect(expanded).toEqual(["create", "insert", "insert"]);

  await restart("n1", released);
  await expect.poll(() => readForms(n1, "early"), PATIENCE).toEqual(earlierAnswers(2));

  await restart("n1");
  await restart("n2");
  for (const prefix of ["late", "early"]) {
    await ledBy("n2", () => createForms(database, n2, prefix));
    await writeForms(database, prefix);
  }

  await expect.poll(() => readForms(n1, "early"), PATIENCE).toEqual(earlierAnswers(3));
  const later = { titles: [1, 1], places: [0, 1], series: [2], options: IMAGES };
  expect(await readForms(n1, "late")).toEqual(later);
  expect(await firstEvents(n2, 3, { resumeAfter })).toEqual(["insert", "insert", "insert"]);
  await Promise.all([first.close(), second.close(), database.close()]);
  await nodes.stopAll();
  for (const name of nodes.names) {
    const opened = await openEngine(createNodeEnvironment(), { path: nodes.pathOf(name) });
    expect(await checkIndexes(opened.store)).toEqual([]);
    await opened.close();
  }
}

function driverAt(port: number): MongoClient {
  return new MongoClient(`mongodb://127.0.0.1:${port}`, {
    directConnection: true,
    readPreference: "nearest",
    serverSelectionTimeoutMS: PATIENCE_MS,
  });
}

async function createForms(database: Database, leader: Db, prefix: string): Promise<void> {
  const isAbsent = async (name: string): Promise<boolean> =>
    (await leader.listCollections({ name }).toArray()).length === 0;
  const timeseries = { timeField: "at", metaField: "sensor" };
  if (await isAbsent(`${prefix}-listed`)) await leader.createCollection(`${prefix}-listed`, IMAGES);
  await leader.createCollection(`${prefix}-points`, { timeseries });
  await database.collection(`${prefix}-shops`).createIndex({ title: "search" });
  await database.collection(`${prefix}-shops`).createIndex({ at: "2dsphere" });
}

/** Writes values that the earlier and the later forms treat differently. */
async function writeForms(database: Database, prefix: string): Promise<void> {
  const place = { accuracy: 5, speed: 12, type: "Point", coordinates: [40, 50] };
  await database.collection(`${prefix}-listed`).insert({});
  await database.collection(`${prefix}-shops`).insert({ title: "Café", at: place });
  await database.collection(`${prefix}-points`).insertMany([
    { at: new Date(1000), sensor: { id: 1, site: 2 } },
    { at: new Date(2000), sensor: { site: 2, id: 1 } },
  ]);
}

async function readForms(node: Db, prefix: string): Promise<object> {
  const count = async (stage: object): Promise<number> =>
    (await node.collection(`${prefix}-shops`).aggregate([stage]).toArray()).length;
  const titled = (query: string): Promise<number> =>
    count({ $search: { text: { path: "title", query } } });
  const near = (point: number[]): Promise<number> =>
    count({ $match: { at: { $geoWithin: { $centerSphere: [point, 0.01] } } } });
  const series = node.collection(`${prefix}-points`).aggregate([{ $sortByCount: "$sensor" }]);
  const listed = node.listCollections({ name: `${prefix}-listed` }, { nameOnly: false });
  return {
    titles: [await titled("café"), await titled("cafe")],
    places: [await near([5, 12]), await near([40, 50])],
    series: (await series.toArray()).map((group) => group["count"] as number),
    options: (await listed.toArray())[0]?.options,
  };
}

/** What `readForms` gives for the earlier forms, after so many calls of `writeForms`. */
function earlierAnswers(writes: number): object {
  return { titles: [writes, 0], places: [writes, 0], series: [writes, writes], options: {} };
}

async function currentToken(node: Db): Promise<unknown> {
  await using stream = node.collection("early-listed").watch([], { maxAwaitTimeMS: 1 });
  await stream.tryNext();
  return stream.resumeToken;
}

async function firstEvents(node: Db, count: number, from: ChangeStreamOptions): Promise<string[]> {
  await using stream = node.collection("early-listed").watch([], from);
  const types: string[] = [];
  while (types.length < count) types.push((await stream.next()).operationType);
  return types;
}

import { Binary } from "@kvs/client";
import { type Collection } from "@kvs/protocol";
import { runOnce } from "../load.ts";
import { type Sample } from "../sample.ts";
import { PostgresServer } from "../servers/postgres-server.ts";
import { type Subject } from "../subjects.ts";
import { type RunContext } from "../suite.ts";
import { batchesOf } from "./batches.ts";
import { NEIGHBORS, exactNeighbors, recallOf } from "./exact-neighbors.ts";
import { type KvsForm, openKvs, runUntilAtRest } from "./kvs-subject.ts";
import { FASHION_IMAGES, type VectorSet, clusteredVectors, openFashion } from "./vector-sets.ts";

/** The vectors to index, with queries and their true neighbors. */
export interface Vectors {
  readonly set: VectorSet;
  readonly count: number;
  readonly queries: readonly Float32Array[];
  readonly expected: readonly (readonly number[])[];
}

/** A database that has stored the vectors, and has then built its index of them. */
export interface VectorIndex extends Subject {
  /** Vectors a second, without the time to store them. */
  readonly built: Sample;
  /** Of the process that answers. */
  readonly pid: number | undefined;
  /** Gives the measured recall. */
  readonly note: string;
  /** The ids of the ten nearest vectors. */
  nearest(query: Float32Array): Promise<number[]>;
}

const RECALL = 0.95;
const BATCH = 500;
const QUERIES = 500;
const VECTORS_QUICK = 50;
const QUERIES_QUICK = 5;

/** @returns Why there are none, if Fashion-MNIST is missing. A quick run generates its vectors. */
export function openVectors({ isQuick, scale }: RunContext): Vectors | string {
  const count = isQuick ? VECTORS_QUICK : Math.ceil(FASHION_IMAGES * scale);
  const set = isQuick ? clusteredVectors(count) : openFashion();
  if (typeof set === "string") return set;
  const length = isQuick ? QUERIES_QUICK : QUERIES;
  const queries = Array.from({ length }, (_, index) => set.queryOf(index));
  const ids = Array.from({ length: count }, (_, id) => id);
  return { set, count, queries, expected: exactNeighbors(set, ids, queries, [() => true])[0]! };
}

export async function kvsVectors(
  form: KvsForm,
  { set, count, queries, expected }: Vectors,
  context: RunContext,
): Promise<VectorIndex> {
  const kvs = await openKvs(form, context);
  const collection = kvs.database.collection<object, number>("vectors");
  await runUntilAtRest(kvs, context, count, async () => {
    for (const ids of batchesOf(count, BATCH)) {
      const documents = ids.map((_id) => ({ _id, embedding: binaryOf(set.vectorOf(_id)) }));
      await collection.insertMany(documents);
    }
  });
  const options = { dimensions: set.dimensions, similarity: set.similarity, recall: RECALL };
  const built = await runUntilAtRest(kvs, context, count, () =>
    collection.createIndex({ embedding: "vector" }, options),
  );
  const nearest = (query: Float32Array): Promise<number[]> => nearestIn(collection, query);
  const recall = await recallOf(expected, (query) => nearest(queries[query]!));
  const note = [`KVS has ${describe(recall)}`, ...(kvs.note === undefined ? [] : [kvs.note])];
  return { ...kvs, built, nearest, note: note.join(", ") };
}

/** The ids of the ten documents whose `embedding` is nearest. */
export async function nearestIn(
  collection: Collection<object, number>,
  query: Float32Array,
  filter?: object,
): Promise<number[]> {
  const search = { path: "embedding", queryVector: binaryOf(query), limit: NEIGHBORS };
  const pipeline = [
    { $vectorSearch: { ...search, ...(filter && { filter }) } },
    { $project: { _id: 1 } },
  ];
  const found = await collection.aggregate<{ _id: number }>(pipeline).toArray();
  return found.map(({ _id }) => _id);
}

/** BSON's vector of float32: subtype 9, with the bytes 27 00 before the little-endian numbers. */
export function binaryOf(vector: Float32Array): Binary {
  const bytes = new Uint8Array(2 + vector.byteLength);
  bytes[0] = 0x27;
  bytes.set(new Uint8Array(vector.buffer, vector.byteOffset, vector.byteLength), 2);
  return new Binary(bytes, 9);
}

/** The largest `hnsw.ef_search`. */
const EF_SEARCH_MAX = 1000;

/**
 * HNSW with pgvector's defaults, and the smallest `ef_search` that reaches the recall. The table, the index and the graph of the
 * build all fit in memory, and the vectors lie in their rows and not in TOAST.
 */
export async function pgvectorVectors(vectors: Vectors): Promise<VectorIndex | string> {
  const { set, count, queries, expected } = vectors;
  const graphMb = 64 + Math.ceil((count * (4 * set.dimensions + 2000)) / 2 ** 20);
  const settings = { maintenance_work_mem: `${graphMb}MB`, shared_buffers: `${2 * graphMb}MB` };
  const server = await PostgresServer.start({ ...settings, enable_seqscan: "off" });
  if (typeof server === "string") return server;
  const { client } = server;
  await client.query(`create extension vector;
    create table vectors (id integer primary key, embedding vector(${set.dimensions}) storage plain)`);
  for (const ids of batchesOf(count, BATCH)) {
    const rows = ids.map((id, index) => `(${id}, $${index + 1})`).join(", ");
    const values = ids.map((id) => pgvectorOf(set.vectorOf(id)));
    await client.query(`insert into vectors values ${rows}`, values);
  }
  await client.query("vacuum analyze");
  await client.query("checkpoint");
  const [kind, operator] = set.similarity === "cosine" ? ["cosine", "<=>"] : ["l2", "<->"];
  const { value } = await runOnce(
    () => count,
    () => client.query(`create index on vectors using hnsw (embedding vector_${kind}_ops)`),
  );
  await client.query("checkpoint");
  const text = `select id from vectors order by embedding ${operator} $1 limit ${NEIGHBORS}`;
  const nearest = async (query: Float32Array): Promise<number[]> => {
    const statement = { name: "nearest", text, values: [pgvectorOf(query)] };
    return (await client.query<{ id: number }>(statement)).rows.map(({ id }) => id);
  };
  for (let efSearch = NEIGHBORS; ; efSearch++) {
    await client.query(`set hnsw.ef_search = ${efSearch}`);
    const recall = await recallOf(expected, (query) => nearest(queries[query]!));
    if (recall < RECALL && efSearch < EF_SEARCH_MAX) continue;
    const note = `pgvector has ${describe(recall)} at ef_search ${efSearch}`;
    return { built: { value }, pid: undefined, note, nearest, close: () => server.stop() };
  }
}

/** pgvector's binary form: the dimensions, two unused bytes and the numbers, all big-endian. */
function pgvectorOf(vector: Float32Array): Buffer {
  const bytes = Buffer.alloc(4 + vector.byteLength);
  bytes.set(new Uint8Array(vector.buffer, vector.byteOffset, vector.byteLength), 4);
  bytes.swap32().writeUInt16BE(vector.length);
  return bytes;
}

function describe(recall: number): string {
  return `a recall of ${recall.toFixed(3)}${recall < RECALL ? ` (BELOW ${RECALL})` : ""}`;
}

import { type DocumentValue, entriesOf, toPlain } from "@kvs/codec/internal";
import {
  type CollectionDescription,
  type DataRequest,
  type Executor,
  type IndexFields,
  type JsonSchema,
  type RequestContext,
  type SchemaReport,
} from "@kvs/protocol";
import type { Call } from "../call.ts";
import { applyCollectionCondition, tagOfDefinition } from "../definitions.ts";
import { notFound } from "../errors.ts";
import { NO_CONTENT, type Reply, json } from "../reply.ts";
import { COLLECTION, DATABASE, type Route } from "../route.ts";
import {
  COUNT,
  FLAG,
  type Fields,
  NUMBER,
  OBJECT,
  type Schema,
  TEXT,
  VALUE,
  choice,
  described,
  input,
  listOf,
  output,
} from "../schema.ts";
import { FILTER } from "./query-routes.ts";

/** The build of an index is awaited until so long before the deadline of the request. */
const BUILD_MARGIN_MS = 15_000;

const VALIDATION: Fields = {
  validationLevel: choice("strict", "moderate"),
  validationAction: choice("error", "warn"),
};
const VALIDATOR: Fields = {
  ...VALIDATION,
  validator: FILTER,
  validationLevel: choice("strict", "moderate", "off"),
};
const CAP: Fields = {
  size: described(COUNT, "The maximum total size of a capped collection's documents, in bytes."),
  max: described(COUNT, "The maximum number of documents in a capped collection."),
};
const BUCKET_SPAN: Fields = {
  granularity: choice("seconds", "minutes", "hours"),
  bucketMaxSpanSeconds: COUNT,
  bucketRoundingSeconds: COUNT,
};
const RETENTION = "How long a time series keeps each point, counted from the point's time.";
const DESCRIPTION: Schema = {
  title: "Collection",
  ...output(
    { name: TEXT, id: COUNT, options: OBJECT },
    {
      declared: OBJECT,
      rules: OBJECT,
      sizes: output({ documentCount: COUNT, documentBytes: COUNT, indexBytes: OBJECT }),
    },
  ),
};
const SIZES: Fields = {
  sizes: described(
    choice("counted", "estimated"),
    "Includes the sizes that the caller may see. Both values give exact sizes.",
  ),
};
const INDEX_KEY = described(
  OBJECT,
  'The fields to index, in order, each with 1, -1, "hashed", "text", "search", "vector", "2dsphere" or "2d".',
);
const INDEX_OPTIONS: Fields = {
  unique: FLAG,
  sparse: FLAG,
  hidden: FLAG,
  partialFilter: FILTER,
  expireAfterSeconds: COUNT,
  collation: OBJECT,
  weights: OBJECT,
  default_language: TEXT,
  language_override: TEXT,
  wildcardProjection: OBJECT,
  language: TEXT,
  definition: OBJECT,
  analyzerVersion: COUNT,
  dimensions: COUNT,
  similarity: TEXT,
  recall: NUMBER,
  min: NUMBER,
  max: NUMBER,
  bits: COUNT,
};
const INDEX_STATE: Fields = { name: TEXT, state: choice("building", "ready") };
const JSON_SCHEMA: Fields = { schema: described(OBJECT, "A JSON Schema.") };
const REPORT: Schema = {
  title: "SchemaReport",
  ...output({
    checkedCount: COUNT,
    invalidCount: COUNT,
    violations: listOf(output({ id: VALUE, path: TEXT, rule: TEXT, message: TEXT })),
  }),
};

export const CATALOG_ROUTES: readonly Route[] = [
  {
    name: "listDatabases",
    at: "GET /databases",
    summary: "Lists the non-empty databases that the caller may see.",
    requests: ["databases"],
    answers: { 200: listOf(TEXT) },
    isAlone: true,
    run: async (call) => json(await call.db.databases()),
  },
  {
    name: "getDatabase",
    at: `GET ${DATABASE}`,
    summary: "Returns a database's statistics on the node that handles the request.",
    requests: ["stats"],
    answers: {
      200: output(
        {
          name: TEXT,
          collections: listOf(TEXT),
          version: COUNT,
          diskBytes: COUNT,
          memoryBytes: COUNT,
          logBytes: COUNT,
          openCursors: COUNT,
          transactions: OBJECT,
        },
        { history: OBJECT },
      ),
    },
    run: async (call) => json(await call.db.stats()),
  },
  {
    name: "dropDatabase",
    at: `DELETE ${DATABASE}`,
    summary: "Removes all keys and collections of a database.",
    requests: ["dropDatabase"],
    answers: { 204: undefined },
    isAlone: true,
    run: (call) => removed(call.db.dropDatabase(), "database"),
  },
  {
    name: "listCollections",
    at: `GET ${DATABASE}/collections`,
    summary: "Lists the collections that the caller may see.",
    requests: ["collections"],
    query: SIZES,
    answers: { 200: listOf(DESCRIPTION) },
    run: async (call) => json(await describe(call, undefined)),
  },
  {
    name: "getCollection",
    at: `GET ${COLLECTION}`,
    summary: "Describes a collection.",
    requests: ["collections"],
    query: SIZES,
    answers: { 200: DESCRIPTION },
    async run(call) {
      const [found] = await describe(call, call.collectionName);
      if (found === undefined) throw notFound("collection");
      return json(found);
    },
  },
  {
    name: "createCollection",
    at: `PUT ${COLLECTION}`,
    summary:
      "Creates a collection with options. A collection without options is created by its first write.",
    requests: ["createCollection"],
    body: input(
      {},
      {
        ...VALIDATOR,
        ...CAP,
        collation: OBJECT,
        insertionOrder: FLAG,
        capped: FLAG,
        timeseries: input({ timeField: TEXT }, { metaField: TEXT, ...BUCKET_SPAN }),
        expireAfterSeconds: described(COUNT, RETENTION),
      },
    ),
    answers: { 201: undefined, 204: undefined },
    isAlone: true,
    run: async (call) => ({
      status: (await call.db.createCollection(call.collectionName, call.body<object>()))
        ? 201
        : 204,
    }),
  },
  {
    name: "changeCollection",
    at: `PATCH ${COLLECTION}`,
    summary:
      "Changes the validator, the limits or the retention of a collection, or the options of one of its indexes.",
    requests: ["changeCollection"],
    body: input(
      {},
      {
        ...VALIDATOR,
        ...CAP,
        timeseries: input({}, BUCKET_SPAN),
        expireAfterSeconds: {
          type: ["integer", "string"],
          description: `${RETENTION} "off" keeps points forever.`,
        },
        index: input(
          {},
          { name: TEXT, keyPattern: OBJECT, expireAfterSeconds: COUNT, hidden: FLAG },
        ),
      },
    ),
    answers: { 204: undefined },
    run: (call) =>
      call.db.changeCollection(call.collectionName, call.body<object>()).then(() => NO_CONTENT),
  },
  {
    name: "dropCollection",
    at: `DELETE ${COLLECTION}`,
    summary: "Removes a collection with its documents and indexes.",
    requests: ["drop"],
    answers: { 204: undefined },
    isAlone: true,
    run: (call) => removed(call.collection.drop(), "collection"),
  },
  {
    name: "renameCollection",
    at: `POST ${COLLECTION}/rename`,
    summary: "Renames a collection.",
    requests: ["renameCollection"],
    body: input({ to: TEXT }, { dropTarget: FLAG }),
    answers: { 204: undefined },
    async run(call) {
      const { to, ...options } = call.body<{ to: string }>();
      await call.db.renameCollection(call.collectionName, to, options);
      return NO_CONTENT;
    },
  },
  {
    name: "listIndexes",
    at: `GET ${COLLECTION}/indexes`,
    summary: "Lists the indexes of a collection.",
    requests: ["indexes"],
    answers: {
      200: listOf({ title: "Index", ...output({ ...INDEX_STATE, key: INDEX_KEY }, INDEX_OPTIONS) }),
    },
    run: async (call) => json(await call.collection.indexes()),
  },
  {
    name: "createIndex",
    at: `POST ${COLLECTION}/indexes`,
    summary:
      "Creates an index if it does not exist, and waits up to 10 seconds for it to be built.",
    requests: ["createIndex", "awaitIndex"],
    body: input({ key: INDEX_KEY }, { name: TEXT, ...INDEX_OPTIONS }),
    answers: { 201: output(INDEX_STATE), 202: output(INDEX_STATE) },
    run: createIndex,
  },
  {
    name: "dropIndex",
    at: `DELETE ${COLLECTION}/indexes/{index}`,
    summary: "Removes an index, or cancels its build.",
    requests: ["dropIndex"],
    answers: { 204: undefined },
    run: (call) => removed(call.collection.dropIndex(call.parameter("index")), "index"),
  },
  {
    name: "getSchema",
    at: `GET ${COLLECTION}/schema`,
    summary: "Returns the schema that a collection enforces.",
    requests: ["schema"],
    answers: { 200: output(JSON_SCHEMA, VALIDATION), 304: undefined },
    hasVersion: true,
    async run(call) {
      const rules = await call.collection.schema();
      if (rules === undefined) throw notFound("schema");
      return { ...json(rules), ...tagOfDefinition(rules) };
    },
  },
  {
    name: "setSchema",
    at: `PUT ${COLLECTION}/schema`,
    summary:
      "Enforces a schema on all later writes, and reports the existing documents that violate it.",
    requests: ["setSchema", "checkSchema"],
    body: input(JSON_SCHEMA, VALIDATION),
    answers: { 200: REPORT },
    hasVersion: true,
    async run(call) {
      await applyCollectionCondition(call, () => call.collection.schema());
      const { schema, ...options } = call.body<{ schema: DocumentValue }>();
      return reported(
        call,
        await call.collection.setSchema(toPlain(schema) as JsonSchema, options),
      );
    },
  },
  {
    name: "dropSchema",
    at: `DELETE ${COLLECTION}/schema`,
    summary: "Removes the schema of a collection.",
    requests: ["setSchema"],
    answers: { 204: undefined },
    hasVersion: true,
    async run(call) {
      await applyCollectionCondition(call, () => call.collection.schema());
      return removed(call.collection.dropSchema(), "schema");
    },
  },
  {
    name: "checkSchema",
    at: `POST ${COLLECTION}/schema/check`,
    summary: "Reports the documents that violate a schema, by default the collection's own.",
    requests: ["checkSchema"],
    body: input({}, JSON_SCHEMA),
    answers: { 200: REPORT },
    isAlone: true,
    async run(call) {
      const { schema } = call.body<{ schema?: DocumentValue }>();
      const given = schema === undefined ? undefined : (toPlain(schema) as JsonSchema);
      return reported(call, await call.collection.checkSchema(given));
    },
  },
];

/** The library has no option for sizes. */
async function describe(
  call: Call,
  name: string | undefined,
): Promise<readonly CollectionDescription[]> {
  if (call.asked.query["sizes"] === undefined) return call.db.collections(name);
  return call.execute({ type: "collections", name, hasSizes: true }, {});
}

export async function removed(removal: Promise<boolean>, what: string): Promise<Reply> {
  if (await removal) return NO_CONTENT;
  throw notFound(what);
}

function reported(call: Call, report: SchemaReport<DocumentValue>): Reply {
  const violations = report.violations.map((each) => ({ ...each, id: call.data(each.id) }));
  return json({ ...report, violations });
}

/** The library waits for a build however long it takes. Here its wait is ended in time, and the build goes on. */
async function createIndex(call: Call): Promise<Reply> {
  const { services, exchange } = call.asked;
  const { key, ...options } = call.body<{ key: never }>();
  const fields = entriesOf(key).map(([path, order]) => [path, toPlain(order)]) as IndexFields;
  let state = "ready";
  const execute = async (request: DataRequest, context: RequestContext): Promise<unknown> => {
    const answer = await call.execute(request, context);
    const isLate =
      services.environment.clock.monotonicMs() + BUILD_MARGIN_MS >= exchange.deadlineMs;
    if (request.type !== "awaitIndex" || answer === true || !isLate) return answer;
    state = "building";
    return true;
  };
  const db = call.databaseOver({
    execute: execute as Executor["execute"],
    begin: (given) => call.begin(given),
  });
  const name = await db.collection(call.collectionName).createIndex(fields, options);
  return json({ name, state }, state === "ready" ? 201 : 202);
}

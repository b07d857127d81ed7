import { encodeDocument, memberOf } from "@kvs/codec/internal";
import {
  type AggregateRequest,
  type Aggregation,
  CURSOR_BATCH_BYTES,
  CURSOR_BATCH_MAX,
  Encoded,
  type FindQuery,
  type FoundDocument,
  OpenBatches,
  QUERY_LIMITS,
  type QueryFields,
  aggregateRequest,
  objectOf,
  queryDocument,
} from "@kvs/protocol/internal";
import type { Call } from "../call.ts";
import { PAGE_SIZE, cursorGone, exactDocument, nextInTime, pageOf } from "../cursors.ts";
import { badRequest } from "../errors.ts";
import { JsonPage } from "../json-body.ts";
import { LiveEvents } from "../live-events.ts";
import { Data, NO_CONTENT, type Reply, json } from "../reply.ts";
import type { Members } from "../request-input.ts";
import { COLLECTION, CONSISTENCY, type Route } from "../route.ts";
import {
  COUNT,
  EXPRESSIONS,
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
import { readFilter } from "../literal-operator.ts";
import { TailEvents } from "../tail-events.ts";

export const DOCUMENT: Schema = {
  title: "Document",
  type: "object",
  description: "A document in Extended JSON, identified by its _id field.",
};
export const FILTER: Schema = {
  title: "Filter",
  type: "object",
  description: "A filter in MongoDB's syntax.",
  read: readFilter,
};
export const SORT: Schema = {
  title: "Sort",
  type: "object",
  description: "The fields to sort by, in order, each with 1 (ascending) or -1 (descending).",
};
export const MATCHING: Fields = {
  collation: OBJECT,
  hint: described({ type: ["string", "object"] }, "The name or the fields of the index to use."),
  let: described(EXPRESSIONS, "Variables for expressions."),
  maxTimeMS: COUNT,
  comment: VALUE,
};
const RANGE: Fields = {
  filter: FILTER,
  sort: SORT,
  projection: EXPRESSIONS,
  skip: COUNT,
  limit: COUNT,
};
const AFTER: Fields = {
  after: described(
    TEXT,
    "The pagination token: empty for the first page, then the `next` value from the previous page.",
  ),
};
const QUERY: Fields = { ...RANGE, ...AFTER, ...MATCHING };
const PIPELINE: Fields = {
  pipeline: described(listOf(EXPRESSIONS), "Stages in MongoDB's syntax."),
};
const DOCUMENTS: Schema = {
  title: "DocumentPage",
  ...output(pageOf(DOCUMENT).properties!, {
    next: described(
      { type: ["string", "null"] },
      "For a query with `after`: the token of the next page, or null after the last page.",
    ),
  }),
};
export const INDEX_ADVICE: Fields = {
  suggestedIndex: described(OBJECT, "The key of an index that would help."),
  furtherIndexes: described(
    listOf(OBJECT),
    "Additional indexes that the other branches of an $or need.",
  ),
  suggestedCollation: OBJECT,
};
const EXPLANATION: Schema = {
  title: "Explanation",
  ...output(
    {
      plan: OBJECT,
      rejectedPlans: listOf(OBJECT),
      isCached: FLAG,
      keysExamined: COUNT,
      documentsExamined: COUNT,
      documentsReturned: COUNT,
      timeMs: NUMBER,
    },
    INDEX_ADVICE,
  ),
};
const LIVE_CHANGE: Schema = {
  title: "LiveChange",
  ...output({ type: choice("entered", "left"), index: COUNT }, { document: DOCUMENT }),
};
const LIVE_EVENT: Schema = {
  title: "LiveEvent",
  ...output(
    { version: COUNT },
    {
      documents: described(listOf(DOCUMENT), "The full result, which replaces the client's copy."),
      changes: described(
        listOf(LIVE_CHANGE),
        "Changes to apply, in order, to the client's copy of the result.",
      ),
    },
  ),
};

export const QUERY_ROUTES: readonly Route[] = [
  {
    name: "listDocuments",
    at: `GET ${COLLECTION}/documents`,
    summary: "Finds documents by a query in the URL.",
    requests: ["find", "page"],
    query: { ...RANGE, ...AFTER, ...PAGE_SIZE },
    answers: { 200: DOCUMENTS },
    run: (call) => find(call, call.asked.query),
  },
  {
    name: "find",
    at: `POST ${COLLECTION}/find`,
    summary: "Finds documents by a query in the body.",
    requests: ["find", "page"],
    body: input({}, { ...QUERY, ...PAGE_SIZE }),
    answers: { 200: DOCUMENTS },
    run: (call) => find(call, call.body()),
  },
  {
    name: "liveQuery",
    at: `GET ${COLLECTION}/live`,
    summary:
      "Streams the result of a query, and then changes to that result, as server-sent events.",
    requests: ["live"],
    query: { ...RANGE, collation: OBJECT, ...CONSISTENCY },
    answers: { 200: LIVE_EVENT },
    isAlone: true,
    isStream: true,
    run: (call) =>
      call.asked.services.streams.open(call, new LiveEvents(call, queryOf(call, call.asked.query))),
  },
  {
    name: "tail",
    at: `GET ${COLLECTION}/tail`,
    summary:
      "Streams the documents of a capped collection, and then new ones, as server-sent events.",
    requests: ["tail"],
    query: { filter: FILTER, projection: EXPRESSIONS, collation: OBJECT, ...CONSISTENCY },
    answers: { 200: { title: "TailEvent", ...output({ documents: listOf(DOCUMENT) }) } },
    isAlone: true,
    isStream: true,
    run: (call) =>
      call.asked.services.streams.open(call, new TailEvents(call, queryOf(call, call.asked.query))),
  },
  {
    name: "count",
    at: `POST ${COLLECTION}/count`,
    summary: "Counts the documents that match a query.",
    requests: ["count"],
    body: input({}, { filter: FILTER, skip: COUNT, limit: COUNT, ...MATCHING }),
    answers: { 200: output({ count: COUNT }) },
    run: async (call) =>
      json({ count: await call.execute({ type: "count", ...queryOf(call, call.body()) }, {}) }),
  },
  {
    name: "explain",
    at: `POST ${COLLECTION}/explain`,
    summary: "Runs a query, and explains how it was executed.",
    requests: ["explain"],
    body: input({}, QUERY),
    answers: { 200: EXPLANATION },
    run: async (call) =>
      json(await call.execute({ type: "explain", ...queryOf(call, call.body()) }, {})),
  },
  {
    name: "distinct",
    at: `POST ${COLLECTION}/distinct`,
    summary: "Lists the distinct values of a field, in ascending order.",
    requests: ["distinct"],
    body: input({ field: TEXT }, { filter: FILTER, collation: OBJECT, ...PAGE_SIZE }),
    answers: { 200: pageOf(VALUE) },
    run(call) {
      const { field } = call.body<{ field: string }>();
      const request = { type: "distinct", field, ...queryOf(call, call.body()) } as const;
      return call.asked.services.cursors.first(
        call,
        (context) => call.execute(request, context),
        (found, page) =>
          page.addValue(new Data(memberOf(exactDocument(found) as never, "v"), page.form)),
      );
    },
  },
  {
    name: "aggregate",
    at: `POST ${COLLECTION}/aggregate`,
    summary:
      "Runs an aggregation pipeline. A pipeline that ends in $out or " +
      "$merge writes its result and returns an empty page.",
    requests: ["aggregate", "aggregateInto"],
    body: input(PIPELINE, { ...MATCHING, bypassValidation: FLAG, ...PAGE_SIZE }),
    answers: { 200: DOCUMENTS },
    async run(call) {
      const { pageSize: _pageSize, ...aggregation } = call.body<Aggregation & Members>();
      const request = aggregateRequest(call.collectionName, aggregation);
      if (request.type === "aggregate") return documents(call, request);
      if (call.asked.exchange.request.headers.has("idempotency-key")) {
        throw badRequest(
          "Idempotency-Key is not supported with $out or $merge; send the request without this header",
        );
      }
      await call.execute(request, {});
      return json({ items: [], cursor: null });
    },
  },
  {
    name: "explainPipeline",
    at: `POST ${COLLECTION}/aggregate/explain`,
    summary: "Runs a pipeline without its $out or $merge, and reports what each stage did.",
    requests: ["aggregate"],
    body: input(PIPELINE, MATCHING),
    answers: {
      200: output(
        {
          stages: listOf(output({ name: TEXT, documentsReturned: COUNT })),
          documentsReturned: COUNT,
          timeMs: NUMBER,
        },
        { query: EXPLANATION },
      ),
    },
    async run(call) {
      const aggregation = { ...call.body<Aggregation>(), explain: true };
      const request = aggregateRequest(call.collectionName, aggregation) as AggregateRequest;
      const batches = new OpenBatches(call.execute(request, {}));
      try {
        for (;;) {
          const { signal } = call.asked.exchange;
          const [found] = (await nextInTime(batches, signal, 1, CURSOR_BATCH_BYTES)).items;
          if (found !== undefined) return json(objectOf(found));
          call.requireTime();
        }
      } finally {
        await batches.close();
      }
    },
  },
  {
    name: "nextPage",
    at: "POST /cursors/{cursor}",
    summary:
      "Reads the next page. Each cursor can be used once; the response contains the next cursor.",
    requests: [],
    query: PAGE_SIZE,
    answers: { 200: pageOf(VALUE) },
    run: (call) => call.asked.services.cursors.next(call.asked, call.parameter("cursor")),
  },
  {
    name: "closeCursor",
    at: "DELETE /cursors/{cursor}",
    summary: "Closes a cursor early.",
    requests: [],
    answers: { 204: undefined },
    kind: "release",
    async run(call) {
      const cursor = call.asked.services.cursors.held.take(
        call.asked.caller,
        call.parameter("cursor"),
      );
      if (cursor === undefined) throw cursorGone();
      await cursor.release();
      return NO_CONTENT;
    },
  },
];

function find(call: Call, members: Members): Promise<Reply> {
  if (members["after"] !== undefined) return pageByToken(call, members);
  return documents(call, { type: "find", ...queryOf(call, members) });
}

/** Unlike a cursor, a token holds nothing on this node, so the whole page is one answer. */
async function pageByToken(call: Call, members: Members): Promise<Reply> {
  if (members["pageSize"] !== undefined)
    throw badRequest(
      '"pageSize" cannot be combined with "after"; use "limit" to set the page size',
    );
  const limit = Math.min((members["limit"] ?? 0) as number, CURSOR_BATCH_MAX);
  const fields = { ...queryOf(call, { ...members, limit }), bytesMax: CURSOR_BATCH_BYTES };
  const batches = new OpenBatches(call.execute({ type: "page", ...fields }, {}));
  const { signal } = call.asked.exchange;
  const found: FoundDocument[] = [];
  try {
    for (let isEnd = false; !isEnd;) {
      const batch = await nextInTime(batches, signal, CURSOR_BATCH_MAX, CURSOR_BATCH_BYTES);
      found.push(...batch.items);
      isEnd = batch.isEnd;
    }
  } finally {
    await batches.close();
  }
  const { next = null } = objectOf(found.pop()!);
  const page = new JsonPage(call.form, call.asked.services.cursors.buffers);
  for (const document of found) page.addDocument(document);
  return page.finish({ cursor: null, next });
}

function documents(
  call: Call,
  request: ({ type: "find" } & QueryFields) | AggregateRequest,
): Promise<Reply> {
  return call.asked.services.cursors.first(
    call,
    (context) => call.execute(request, context),
    (found, page) => page.addDocument(found),
  );
}

/** The members that belong to the query, encoded as on the wire, which checks them. */
function queryOf(call: Call, members: Members): QueryFields {
  const query: FindQuery = Object.fromEntries(
    Object.entries(members).filter(([name]) => name in QUERY),
  );
  const encoded = new Encoded(encodeDocument(queryDocument(query), QUERY_LIMITS));
  return { collection: call.collectionName, query: encoded };
}

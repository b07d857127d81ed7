import { type DocumentValue, MemberWalk, toJson } from "@kvs/codec/internal";
import {
  type BulkOperation,
  type BulkResult,
  BulkWriteError,
  type Collection,
  type UpdateResult,
  batchTooLarge,
  BATCH_OPERATIONS_MAX,
  checkReplacement,
  idArgument,
  protocolError,
} from "@kvs/protocol/internal";
import type { Call } from "../call.ts";
import type { TagWitness, Tagged } from "../entity-tags.ts";
import { notFound } from "../errors.ts";
import { ERROR, NO_CONTENT, type Reply, errorMembers, json } from "../reply.ts";
import { COLLECTION, type Route } from "../route.ts";
import {
  COUNT,
  EXPRESSIONS,
  FLAG,
  type Fields,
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
import { TYPE, versionOf } from "./key-routes.ts";
import { readUpdate } from "../literal-operator.ts";
import { DOCUMENT, FILTER, MATCHING, SORT } from "./query-routes.ts";

const UPDATE: Schema = {
  title: "Update",
  type: ["object", "array"],
  description: "Update operators such as $set, or a pipeline.",
  read: readUpdate,
};
const COUNTS: Fields = { matchedCount: COUNT, modifiedCount: COUNT, upsertedCount: COUNT };
const UPDATED: Schema = { title: "UpdateResult", ...output(COUNTS, { upsertedId: VALUE }) };
const DELETED: Schema = { title: "DeleteResult", ...output({ deletedCount: COUNT }) };
const RETURNED: Schema = output({
  document: described({ type: ["object", "null"] }, "The document, or null if there is none."),
});
const BY_PLACE = described(OBJECT, "Keyed by the index of the operation in the list.");
const BULK_RESULT: Schema = {
  title: "BulkResult",
  ...output({
    ...COUNTS,
    insertedCount: COUNT,
    deletedCount: COUNT,
    insertedIds: BY_PLACE,
    upsertedIds: BY_PLACE,
  }),
};

const ONE: Fields = { ...MATCHING, sort: SORT, ifVersion: COUNT };
const CHANGING: Fields = { upsert: FLAG, arrayFilters: listOf(OBJECT) };
const BYPASS: Fields = { bypassValidation: FLAG };
const ATOMIC: Fields = {
  atomic: described(
    FLAG,
    "If false, a change that is too large for one commit may be split into several commits.",
  ),
};
const PROJECTION: Fields = { projection: EXPRESSIONS };
const RETURNING: Fields = { ...BYPASS, ...PROJECTION, returnDocument: choice("before", "after") };

/** The writes by a filter: the members that each needs, and its options. They are also the operations of `bulkWrite`. */
const WRITES = {
  updateOne: [
    { filter: FILTER, update: UPDATE },
    { ...ONE, ...CHANGING },
  ],
  updateMany: [
    { filter: FILTER, update: UPDATE },
    { ...MATCHING, ...CHANGING },
  ],
  replaceOne: [
    { filter: FILTER, replacement: DOCUMENT },
    { ...ONE, upsert: FLAG },
  ],
  deleteOne: [{ filter: FILTER }, ONE],
  deleteMany: [{ filter: FILTER }, MATCHING],
} as const satisfies Record<string, readonly [Fields, Fields]>;

const BULK_OPERATION: Schema = {
  title: "BulkOperation",
  description: "An object with exactly one of these fields.",
  ...input(
    {},
    {
      insertOne: input({ document: DOCUMENT }),
      ...Object.fromEntries(
        Object.entries(WRITES).map(([name, [needed, options]]) => [name, input(needed, options)]),
      ),
    },
  ),
};

export const DOCUMENT_ROUTES: readonly Route[] = [
  {
    name: "insertDocuments",
    at: `POST ${COLLECTION}/documents`,
    summary: "Inserts a document, or a list of documents atomically.",
    requests: ["insert"],
    body: {
      type: ["object", "array"],
      items: DOCUMENT,
      description: "A document, or a list of them.",
    },
    answers: { 201: output({}, { insertedId: VALUE, insertedIds: listOf(VALUE) }) },
    async run(call) {
      const body = call.body<object>();
      const documents: object[] = Array.isArray(body) ? body : [body];
      if (documents.length > BATCH_OPERATIONS_MAX) throw batchTooLarge(documents.length);
      const witness = Array.isArray(body) ? undefined : call.witness("document");
      const ids = await call.execute(
        { type: "insert", collection: call.collectionName, documents },
        {},
      );
      if (Array.isArray(body)) return json({ insertedIds: call.data(ids) }, 201);
      const headers = { location: locationOf(call, ids[0]!) };
      return {
        ...json({ insertedId: call.data(ids[0]) }, 201),
        ...witness!.after,
        headers,
      };
    },
  },
  {
    name: "getDocument",
    at: `GET ${COLLECTION}/documents/{id}`,
    summary: "Reads a document.",
    requests: ["fetchEnvelope"],
    query: TYPE,
    answers: { 200: DOCUMENT, 304: undefined },
    hasVersion: true,
    async run(call) {
      const witness = call.witness("document");
      const collection = call.collectionName;
      const found = await call.execute(
        { type: "fetchEnvelope", collection, id: idArgument(idOf(call)) },
        {},
      );
      if (found === undefined) throw notFound("document");
      return { ...documentReply(call, found.data), ...witness.before };
    },
  },
  {
    name: "putDocument",
    at: `PUT ${COLLECTION}/documents/{id}`,
    summary: "Replaces a document, or inserts it.",
    requests: ["update"],
    query: TYPE,
    body: DOCUMENT,
    answers: { 204: undefined },
    hasVersion: true,
    async run(call) {
      const { condition } = call.asked;
      checkReplacement(call.body());
      const witness = witnessOf(call);
      const options = { ...versionOf(call), upsert: condition?.demandsPresence !== true };
      if (!(await call.collection.update(idOf(call), call.body<object>(), options))) {
        throw protocolError(
          "VERSION_MISMATCH",
          "If-Match requires an existing document, but the document does not exist",
        );
      }
      return nextTag(call, witness, 1);
    },
  },
  {
    name: "patchDocument",
    at: `PATCH ${COLLECTION}/documents/{id}`,
    summary: "Updates a document.",
    requests: ["modify"],
    query: TYPE,
    body: UPDATE,
    answers: { 200: UPDATED },
    hasVersion: true,
    async run(call) {
      const id = idOf(call);
      const filter = { _id: typeof id === "object" ? { $eq: id } : id }; // an id is never an operator
      const witness = witnessOf(call);
      const result = await call.collection.updateOne(filter, call.body(), versionOf(call));
      if (result.matchedCount === 0) throw notFound("document");
      return { ...updated(call, result), ...nextTag(call, witness, result.modifiedCount) };
    },
  },
  {
    name: "deleteDocument",
    at: `DELETE ${COLLECTION}/documents/{id}`,
    summary: "Removes a document.",
    requests: ["remove"],
    query: TYPE,
    answers: { 204: undefined },
    hasVersion: true,
    async run(call) {
      witnessOf(call);
      if (await call.collection.delete(idOf(call), versionOf(call))) return NO_CONTENT;
      throw notFound("document");
    },
  },
  byFilter("updateOne", "Updates the first document that matches.", WRITES.updateOne, BYPASS),
  byFilter("updateMany", "Updates all documents that match.", WRITES.updateMany, {
    ...BYPASS,
    ...ATOMIC,
  }),
  byFilter("replaceOne", "Replaces the first document that matches.", WRITES.replaceOne, BYPASS),
  byFilter("deleteOne", "Removes the first document that matches.", WRITES.deleteOne, {}),
  byFilter("deleteMany", "Removes all documents that match.", WRITES.deleteMany, ATOMIC),
  byFilter("findOneAndUpdate", "Updates a document, and returns it.", WRITES.updateOne, RETURNING),
  byFilter(
    "findOneAndReplace",
    "Replaces a document, and returns it.",
    WRITES.replaceOne,
    RETURNING,
  ),
  byFilter("findOneAndDelete", "Removes a document, and returns it.", WRITES.deleteOne, PROJECTION),
  {
    name: "bulkWrite",
    at: `POST ${COLLECTION}/bulkWrite`,
    summary:
      "Executes writes in order, in one commit. Successful writes are kept even if others fail.",
    requests: ["modify"],
    body: input({ operations: listOf(BULK_OPERATION) }, { ordered: FLAG, ...BYPASS }),
    answers: {
      200: BULK_RESULT,
      409: output(ERROR.properties!, {
        result: BULK_RESULT,
        writeErrors: listOf(output({ index: COUNT, code: TEXT, message: TEXT, details: OBJECT })),
      }),
    },
    async run(call) {
      const { operations, ...options } = call.body<{ operations: BulkOperation<object>[] }>();
      try {
        return json(bulkResult(call, await call.collection.bulkWrite(operations, options)));
      } catch (error) {
        // It is answered and not thrown, so that the transaction of an idempotency key commits what was written.
        if (!(error instanceof BulkWriteError)) throw error;
        const { result, writeErrors } = error;
        return json(
          { error: errorMembers(error), result: bulkResult(call, result), writeErrors },
          409,
        );
      }
    },
  },
];

/** The route of a method of `Collection`, under its name. The body has its arguments and its options. */
function byFilter(
  name: keyof Collection<object> & `${"update" | "replace" | "delete" | "findOneAnd"}${string}`,
  summary: string,
  [needed, options]: readonly [Fields, Fields],
  more: Fields,
): Route {
  const returns = name.startsWith("findOneAnd");
  const deletes = name.startsWith("delete");
  return {
    name,
    at: `POST ${COLLECTION}/${name}`,
    summary,
    requests: ["modify"],
    body: input(needed, { ...options, ...more }),
    answers: { 200: returns ? RETURNED : deletes ? DELETED : UPDATED },
    async run(call) {
      const { filter, update, replacement, atomic: isAtomic, ...rest } = call.body();
      const isInParts = isAtomic === false && !call.isInTransaction;
      const given = {
        ...rest,
        ...(isInParts && { atomic: false }),
        ...(returns && { exact: true }),
      };
      const change = update ?? replacement;
      const { collection } = call;
      const result: unknown = await Reflect.apply(
        collection[name],
        collection,
        change ? [filter, change, given] : [filter, given],
      );
      if (returns) return json({ document: call.data(result ?? null) });
      return deletes ? json(result) : updated(call, result as UpdateResult<DocumentValue>);
    },
  };
}

/** Returns the document and the version in an encoded `DocumentEnvelope`. */
function documentReply(call: Call, envelope: Uint8Array): Reply {
  const walk = new MemberWalk(envelope);
  let id: DocumentValue | undefined;
  let version: number | undefined;
  while (walk.find() === "found" && walk.name() !== "data") {
    if (walk.name() === "_id") id = walk.exactValue();
    else if (walk.name() === "_version") version = walk.value() as number;
  }
  return { ...call.stored(envelope.subarray(walk.from, walk.to), id), version };
}

function idOf(call: Call): DocumentValue {
  return call.typed(call.parameter("id"), "the id");
}

function locationOf(call: Call, id: DocumentValue): string {
  const isText = typeof id === "string" && !["", ".", ".."].includes(id);
  const names = [call.databaseName, call.collectionName, isText ? id : toJson(id, "relaxed")];
  const [database, collection, last] = names.map(encodeURIComponent);
  return `/v1/databases/${database}/collections/${collection}/documents/${last}${isText ? "" : "?type=json"}`;
}

/** Has the condition of a write checked. A write without one, or with `If-Match: *`, needs no check and learns no tag. */
function witnessOf(call: Call): TagWitness | undefined {
  const { condition } = call.asked;
  return condition?.ifVersion === undefined ? undefined : call.witness("document", condition);
}

/** The tag after so many writes. Where the witness has seen nothing, the version that was demanded is all that is known, and an insert has no tag. */
function nextTag(call: Call, witness: TagWitness | undefined, writes: number): Tagged {
  if (witness === undefined) return {};
  const seen = writes === 0 ? witness.before : witness.after;
  const demanded = versionOf(call).ifVersion!;
  return seen ?? (demanded === 0 ? {} : { version: demanded + writes });
}

function updated(call: Call, { upsertedId, ...counts }: UpdateResult<DocumentValue>): Reply {
  return json({
    ...counts,
    upsertedId: upsertedId === undefined ? undefined : call.data(upsertedId),
  });
}

function bulkResult(
  call: Call,
  { insertedIds, upsertedIds, ...counts }: BulkResult<unknown>,
): object {
  return { ...counts, insertedIds: call.data(insertedIds), upsertedIds: call.data(upsertedIds) };
}

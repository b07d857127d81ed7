import type { KvsError } from "@kvs/env";
import { pipelineTargets } from "../requests/aggregate.ts";
import type { DatabaseExecutor, Executor, RequestContext } from "../executors/executor.ts";
import { PassedTransaction } from "../executors/passed-transaction.ts";
import { protocolError } from "../protocol-error.ts";
import { type Access, type DataRequest, REQUEST_FORMATS } from "../requests/requests.ts";

/** A request to authorize, with its caller and its target. */
export interface AccessRequest {
  readonly access: Access;
  /** The database of the connection. Requests about the cluster, copies and checkpoints concern all databases. */
  readonly database: string;
  /** `undefined` for keys, and for requests about a database, a transaction or the cluster. */
  readonly collection: string | undefined;
  readonly request: DataRequest;
  readonly context: RequestContext;
}

/** Authorizes a request synchronously. Only `true` allows it: a promise or an exception refuses it. */
export type Authorize = (asked: AccessRequest) => boolean;

/**
 * Passes on the requests that `authorize` allows, also within transactions, and refuses the others with `FORBIDDEN`.
 *
 * 1. Every client may begin a transaction and roll it back: neither shows or changes data.
 * 2. A refused commit or prepare ends its transaction, as every failed one does.
 * 3. A long answer is authorized once, before its first batch.
 * 4. A pipeline is authorized once for each collection that it reads or writes, a rename for both names. Options of a new
 *    collection, `bypassValidation`, and the changes of more than one collection, are asked for as admin access besides.
 * 5. A list of databases or collections has only those for which the same request would be allowed.
 */
export function authorized(
  inner: DatabaseExecutor,
  database: string,
  authorize: Authorize,
): DatabaseExecutor {
  const guard =
    (executor: Executor): Executor["execute"] =>
    (request, context) => {
      if (request.type === "rollback") return executor.execute(request, context);
      const { access } = REQUEST_FORMATS[request.type];
      const collection = "collection" in request ? request.collection : undefined;
      const asked = { access, database, collection, request, context };
      let refusal: KvsError | undefined;
      for (const each of questionsFor(asked)) refusal ??= refusalOf(each, authorize);
      if (refusal === undefined && (request.type === "databases" || request.type === "collections"))
        return allowedOf(executor.execute(request, context), asked, authorize) as never;
      if (refusal === undefined) return executor.execute(request, context);
      if (request.type !== "commit" && request.type !== "prepare") throw refusal;
      const ended = executor.execute({ type: "rollback" }, context);
      return Promise.resolve(ended).then(() => Promise.reject(refusal));
    };
  return {
    execute: guard(inner),
    async begin(options) {
      const transaction = await inner.begin(options);
      return new PassedTransaction(transaction, guard(transaction));
    },
  };
}

/** All that a request needs. */
function questionsFor(asked: AccessRequest): AccessRequest[] {
  const { request } = asked;
  if (request.type === "aggregate" || request.type === "aggregateInto")
    return pipelineTargets(request).map((target) => ({ ...asked, ...target }));
  if (request.type === "renameCollection") return [asked, { ...asked, collection: request.to }];
  const isWide = request.type === "watchAll" || (request.type === "watch" && !request.collection);
  const isOfAdmin =
    request.type === "modify"
      ? request.bypassValidation === true
      : request.type === "createCollection" && request.options !== undefined;
  return isWide || isOfAdmin ? [asked, { ...asked, access: "admin" }] : [asked];
}

async function allowedOf(
  listing: unknown,
  asked: AccessRequest,
  authorize: Authorize,
): Promise<unknown[]> {
  const list = await (listing as Promise<(string | { readonly name: string })[]>);
  return list.filter((each) => {
    const place = typeof each === "string" ? { database: each } : { collection: each.name };
    return refusalOf({ ...asked, ...place }, authorize) === undefined;
  });
}

function refusalOf(
  asked: AccessRequest,
  authorize: (asked: AccessRequest) => unknown,
): KvsError | undefined {
  let cause: unknown;
  try {
    if (authorize(asked) === true) return undefined;
  } catch (error) {
    cause = error;
  }
  const { access, database, collection, request, context } = asked;
  const place =
    collection === undefined
      ? ""
      : `collection ${JSON.stringify(collection.slice(0, NAME_SHOWN_MAX))} of `;
  const message =
    `the request "${REQUEST_FORMATS[request.type].kind.name}" needs ${access} access to ${place}database ` +
    `${JSON.stringify(database)}; ask the administrator of the server`;
  // The first copy of a repeated write may have been allowed.
  const outcome = context.write?.isRepeated === true ? "unknown" : "none";
  return protocolError("FORBIDDEN", message, { outcome, cause, details: { access, database } });
}

/** The longest valid name; the database has not checked this one yet. */
const NAME_SHOWN_MAX = 255;

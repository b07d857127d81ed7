/** What a caller is told: why it is refused, and what is left of answers and errors that would show it too much. */
import { KvsError, isKvsError, quote, withoutCode } from "@kvs/env/internal";
import {
  type Answers,
  type CollectionDescription,
  type DataRequest,
  type DatabaseStats,
  type ModifyAnswer,
  type Principal,
  plainError,
  protocolError,
} from "@kvs/protocol/internal";
import { type Need, type Rights, accessOf, concernsServer } from "../accounts/rights.ts";
import { type Caller } from "../base/guard.ts";

type Asker = Pick<Caller, "principal" | "database">;

export function forbidden({ principal, database }: Asker, need: Need): KvsError {
  const { operation, collection } = need;
  const access = accessOf(operation);
  const part = collection === undefined ? "" : `collection ${quote(collection)} of `;
  // Any database would do for the list of databases, whichever one the connection uses.
  const own =
    operation === "databases" ? "at least one database" : `${part}database ${quote(database)}`;
  const place = concernsServer(operation) ? "all databases" : own;
  const message =
    `${nameOf(principal)} needs ${access} access to ${place}, for the operation ${operation}; ` +
    adviceFor(principal, concernsServer(operation) ? undefined : database);
  return protocolError("FORBIDDEN", message, { details: { access, database, operation } });
}

export function noRightIn({ principal, database }: Asker): KvsError {
  const message =
    `${nameOf(principal)} has no permissions in database ${quote(database)}; ` +
    adviceFor(principal, database);
  return protocolError("FORBIDDEN", message, { details: { database } });
}

function adviceFor({ type, ruledDatabase }: Principal, database: string | undefined): string {
  if (type === "visitor") return "sign in";
  return ruledDatabase === undefined || database === undefined || ruledDatabase === database
    ? "ask the server's administrator"
    : `use the database ${quote(ruledDatabase)} in the URL, because a JWT can access only that database`;
}

/** For a principal that is void. */
export function loggedOut({ type }: Principal): KvsError {
  const message =
    type === "anonymous"
      ? "the server requires a login; connect with a user name and password, or with an API key"
      : "the account has been removed or disabled, has expired, or has a new password; log in again";
  return protocolError("UNAUTHENTICATED", message);
}

function nameOf({ type, name }: Principal): string {
  if (type === "visitor") return "an anonymous visitor";
  if (name === "") return "this caller";
  return `${type === "key" ? "the API key" : type === "node" ? "the node" : "the user"} ${quote(name)}`;
}

/** The same error about a request that has taken effect, or may have. */
export function withOutcome(error: KvsError, outcome: KvsError["outcome"]): KvsError {
  if (outcome === error.outcome) return error;
  return new KvsError(error.code, withoutCode(error), { outcome, details: error.details });
}

/** An answer without what the rights do not cover. */
export function shownAnswer(rights: Rights, request: DataRequest, answer: unknown): unknown {
  if (request.type === "stats") {
    const stats = answer as DatabaseStats;
    return { ...stats, collections: stats.collections.filter((name) => rights.knowsOf(name)) };
  }
  if (request.type === "databases")
    return (answer as Answers["databases"]).filter((name) => rights.knowsOfDatabase(name));
  if (request.type === "collections") {
    return (answer as Answers["collections"])
      .filter(
        ({ name }) => rights.knowsOf(name) || (name === request.name && mayAskFor(rights, name)),
      )
      .map((each) => shownCollection(rights, each));
  }
  if (request.type === "indexUsage" && !rights.knowsSizeOf(request.collection)) {
    const usage = answer as Answers["indexUsage"];
    return { ...usage, indexes: usage.indexes.map(({ bytes: _bytes, ...shown }) => shown) };
  }
  if (request.type !== "modify") return answer;
  const { errors } = answer as ModifyAnswer;
  if (errors === undefined) return answer;
  const shown = errors.map((error) =>
    mayShow(rights, request, error.code) ? error : plainError(error),
  );
  return { ...(answer as ModifyAnswer), errors: shown };
}

/** Whoever may list the indexes of a collection, or count its documents, learns whether it exists. */
function mayAskFor(rights: Rights, collection: string): boolean {
  return rights.allows("indexes", collection) || rights.knowsSizeOf(collection);
}

function shownCollection(
  rights: Rights,
  { name, id, options, declared, rules, sizes }: CollectionDescription,
): CollectionDescription {
  const { defaults: _defaults, next: _next, ...stage } = declared ?? { revision: 0 };
  return {
    name,
    id,
    options: rights.allows("schema", name) ? options : {},
    ...(declared !== undefined && { declared: rights.allows("schema", name) ? declared : stage }),
    ...(rules !== undefined && rights.allows("schema", name) && { rules }),
    ...(sizes !== undefined && rights.knowsSizeOf(name) && { sizes }),
  };
}

/** An error without the keys, ids and versions that the caller may not read. */
export function shownError(rights: Rights, request: DataRequest, error: unknown): unknown {
  return !isKvsError(error) || mayShow(rights, request, error.code) ? error : plainError(error);
}

/** Errors of transactions name what others have written or locked, anywhere in the database. Others name their own target. */
function mayShow(rights: Rights, request: DataRequest, code: string): boolean {
  if (code.startsWith("TXN_")) return rights.allows("get") && rights.allows("find");
  return "collection" in request ? rights.allows("find", request.collection) : rights.allows("get");
}

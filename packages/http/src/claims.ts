/** The claims of a request under rules: those of the parameter `as`, and those of the caller's JWT. */
import {
  type DatabaseExecutor,
  type Principal,
  badArgument,
  checkedClaims,
  executorAs,
} from "@kvs/protocol/internal";
import { type Members, parseJson } from "./request-input.ts";

/** These differ between two JWTs that say the same of their subject. */
const OF_ONE_TOKEN: ReadonlySet<string> = new Set([
  // RFC 7519.
  "exp",
  "iat",
  "nbf",
  "jti",
  // OpenID Connect ties an ID token to the request for it.
  "at_hash",
  "c_hash",
  "nonce",
  // Clerk counts the minutes since the user was verified.
  "fva",
  // Microsoft Entra has its own name for `jti`, and two opaque claims.
  "uti",
  "aio",
  "rh",
]);

/** The database as a request with this query uses it. @throws {KvsError} `BAD_OPTION`, and as `parseJson`. */
export function withAskedClaims(database: DatabaseExecutor, query: Members): DatabaseExecutor {
  const text = query["as"] as string | undefined;
  if (text === undefined) return database;
  if (query["transaction"] !== undefined)
    throw badArgument(
      "as",
      'the parameter "as" cannot be used within a transaction; pass it when you begin the transaction',
    );
  return executorAs(database, checkedClaims(parseJson(text, "as")));
}

/** A text that a ruled JWT shares with its successor, unless their claims differ. `undefined` for any other caller. */
export function lastingClaims({ claims }: Principal): string | undefined {
  if (claims === undefined) return undefined;
  const lasting = Object.entries(claims).filter(([name]) => !OF_ONE_TOKEN.has(name));
  return JSON.stringify(lasting.toSorted(([a], [b]) => (a < b ? -1 : 1)));
}

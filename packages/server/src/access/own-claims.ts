import {
  type Claims,
  type DatabaseExecutor,
  type Principal,
  protocolError,
  requireUnderRules,
} from "@kvs/protocol/internal";

/** The same executor, whose requests obey the rules for the claims that a principal has when they begin. */
export function withOwnClaims(inner: DatabaseExecutor, principal: Principal): DatabaseExecutor {
  return {
    execute(request, context) {
      requireUnderRules(request);
      return inner.execute(request, { ...context, claims: claimsOf(principal) });
    },
    begin: async (options) => inner.begin({ ...options, claims: claimsOf(principal) }),
  };
}

function claimsOf({ type, name, claims }: Principal): Claims {
  if (type === "visitor") return {};
  if (type !== "jwt") return { sub: name };
  if (claims !== undefined) return claims;
  const message =
    'this JWT was used to log in before its role was given "ruled" access, or through a ' +
    "node of an older version; reconnect, or upgrade all nodes";
  throw protocolError("FORBIDDEN", message);
}

import { type KvsError, isKvsError } from "@kvs/env";
import { protocolError } from "@kvs/protocol/internal";
import { type Call } from "../call.ts";
import { NO_CONTENT, type Reply, failure, json } from "../reply.ts";
import { type Route } from "../route.ts";
import { NUMBER, TEXT, described, output } from "../schema.ts";

export const LOGIN_ROUTES: readonly Route[] = [
  {
    name: "logIn",
    at: "POST /login",
    summary:
      "Exchanges the password in the Authorization header for a token that all nodes accept for eight hours.",
    requests: [],
    answers: {
      200: output({ token: described(TEXT, "For Authorization: Bearer."), expiresAtMs: NUMBER }),
    },
    run: async ({ asked: { caller, exchange } }) => json(await caller.newToken(exchange.request)),
  },
  {
    name: "logOut",
    at: "POST /logout",
    summary: "Revokes the token in the Authorization header permanently, on all nodes.",
    requests: [],
    answers: { 204: undefined },
    // Otherwise the thief of a token could keep it alive by using up its account's rate.
    kind: "release",
    opensNoDatabase: true,
    run: logOut,
  },
];

/**
 * Tells every node of the logout, and succeeds once the leader has stored it. Failures are returned and not thrown,
 * because the gateway would report an error of a caller that is logged out as status 401.
 */
async function logOut({ asked: { caller, exchange } }: Call): Promise<Reply> {
  const { otherLeader } = exchange;
  const responses = new Map(caller.logOut().map((node) => [node, exchange.forward(node)]));
  const allTold = Promise.allSettled(responses.values());
  try {
    if (otherLeader === undefined) await caller.storeLogout();
    else requireStored((await responses.get(otherLeader))?.status);
    return NO_CONTENT;
  } catch (error) {
    if (!isKvsError(error)) throw error;
    return failure(error.code === "NOT_LEADER" ? notStored() : error);
  } finally {
    await allTold;
  }
}

/** The leader responds with status 401 if it has stored the logout before. */
function requireStored(leaderStatus: number | undefined): void {
  if (leaderStatus !== 204 && leaderStatus !== 401) throw notStored();
}

function notStored(): KvsError {
  const message =
    "the leader must store a logout, but did not confirm it, so the token may work again after a restart; " +
    "send the logout again, and on a standby send it to the primary";
  return protocolError("NOT_LEADER", message, { outcome: "unknown", retryable: true });
}

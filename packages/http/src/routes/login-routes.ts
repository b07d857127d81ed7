import { NO_CONTENT, json } from "../reply.ts";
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
    summary:
      "Revokes the token in the Authorization header, on this node and on all nodes that it can reach.",
    requests: [],
    answers: { 204: undefined },
    // Otherwise the thief of a token could keep it alive by using up its account's rate.
    kind: "release",
    async run({ asked: { caller, exchange } }) {
      await Promise.allSettled(caller.logOut().map((node) => exchange.forward(node)));
      return NO_CONTENT;
    },
  },
];

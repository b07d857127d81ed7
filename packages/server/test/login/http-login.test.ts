import { type HttpRequest } from "@kvs/env";
import { type ClusterStatus, notLeader } from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { type Accounts } from "../../src/accounts/account-view.ts";
import { HttpLogin } from "../../src/login/http-login.ts";
import { Logins } from "../../src/login/logins.ts";
import { withHost } from "../audit-world.ts";

const OPEN = ["ok", "ok", "ok"];

test.for([
  {
    node: "learns of accounts from its leader",
    hasLeader: true,
    codes: ["UNAUTHENTICATED", "FORBIDDEN", "ok"],
  },
  {
    node: "has old accounts and no leader",
    hasAccounts: true,
    codes: ["OVERLOADED", "FORBIDDEN", "ok"],
  },
  { node: "has no accounts and no leader", codes: OPEN },
  { node: "is a witness", role: "witness", hasLeader: true, codes: OPEN },
])("HTTP at a joining node that $node", ({ hasLeader, hasAccounts = false, role, codes }) =>
  withHost(async ({ environment }) => {
    const catchUp = async (): Promise<void> => {
      if (hasLeader !== true) throw notLeader(undefined);
      await Promise.resolve();
      Object.assign(accounts, { hasAccounts: true, isComplete: true });
    };
    const accounts = { hasAccounts, isComplete: false, catchUp } as Accounts;
    const status = (): ClusterStatus => ({ role: role ?? "follower" }) as ClusterStatus;
    const logins = new Logins(environment, { options: {}, accounts, status });
    const http = new HttpLogin(logins, () => true);
    const request = { headers: new Map(), remote: { host: "monitor" } } as unknown as HttpRequest;

    const refusals = await Promise.all(
      (["metrics", "health", "cluster"] as const).map((each) => http.refusalOf(request, each)),
    );

    expect(refusals.map((refusal) => refusal?.code ?? "ok")).toEqual(codes);
  }),
);

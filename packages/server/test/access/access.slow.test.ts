import { hashesOf } from "@kvs/env/internal";
import {
  type DatabaseExecutor,
  type HostedReplica,
  type Principal,
  type RequestContext,
  hostedExecutor,
  notLeader,
  scramVerifier,
} from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { Access } from "../../src/access/access.ts";
import { type Accounts } from "../../src/accounts/account-view.ts";
import { type Caller } from "../../src/base/guard.ts";
import { ANN } from "../audit-world.ts";
import { type ClusterWorld, withNodes } from "../replication/cluster-world.ts";

const GET = { type: "get", key: "k" } as const;
const PUT = { type: "put", key: "k", value: 1 } as const;
const COUNT = { type: "count", collection: "c", query: {} } as const;

interface Site {
  readonly world: ClusterWorld;
  readonly access: Access;
  readonly accounts: Accounts;
  /** Has the role `write`. */
  readonly ann: Principal;
}

async function withAccess(body: (site: Site) => Promise<void>): Promise<void> {
  await withNodes({ names: ["n1"] }, async (world) => {
    const { environment } = world;
    const { accounts } = world.node(await world.leader());
    const verifier = await scramVerifier(hashesOf(environment), environment.random, "x", 4096);
    await accounts.createFirstAdministrator("root", verifier);
    await accounts.change({ action: "createUser", name: "ann", grant: ["write"] }, {});
    const access = new Access({ environment, accounts, isLoginNeeded: () => true });
    await body({ world, access, accounts, ann: { ...ANN, stamp: accounts.user("ann")!.stamp } });
  });
}

function callerOf(principal: Principal): Caller {
  return { principal, database: "app", client: "", end() {}, onEnd() {} };
}

/** A database that answers every request in the same way. */
function answering(answer: (context: RequestContext) => unknown): DatabaseExecutor {
  return { execute: (_: unknown, context: RequestContext) => answer(context) } as DatabaseExecutor;
}

test("a principal has rights until the moment it expires, and none without their source", () =>
  withAccess(async ({ world, access, ann }) => {
    const nowMs = world.environment.clock.wallMs();
    const outcomeFor = (members: Partial<Principal>): boolean | undefined =>
      access.rightsOf({ ...ann, ...members }, "app")?.allows("get");

    expect(outcomeFor({ expiresAtMs: nowMs + 1 })).toBe(true);
    expect(outcomeFor({ expiresAtMs: nowMs })).toBeUndefined();
    expect(outcomeFor({ type: "visitor" })).toBeUndefined();
    expect(outcomeFor({ type: "jwt" })).toBe(false);
    expect(access.isRuled({ ...ann, stamp: "old" })).toBe(false);
    expect(access.authorise({ ...ann, stamp: "old" }, { operation: "get" })).toBe(false);
  }));

test("a request is checked against the rights of the present, also without a guard", () =>
  withAccess(async ({ access, accounts, ann }) => {
    const check = (): void => access.require(callerOf(ann), PUT);
    expect(check).not.toThrow();

    await accounts.change({ action: "changeUser", name: "ann", revoke: ["write"] }, {});
    expect(check).toThrow("FORBIDDEN");

    await accounts.change({ action: "removeUser", name: "ann" }, {});
    expect(check).toThrow("UNAUTHENTICATED");
    expect(() => access.guard(answering(String), callerOf(ann))).toThrow("UNAUTHENTICATED");
  }));

test("a ruled caller's requests have its claims, and a JWT that came without them is refused", () =>
  withAccess(async ({ access, ann }) => {
    const claimsOf = (members: Partial<Principal>): unknown => {
      const caller = callerOf({ ...ann, roles: ["ruled"], ...members });
      return access
        .guard(
          answering(({ claims }) => claims),
          caller,
        )
        .execute(COUNT, {});
    };

    expect(claimsOf({})).toEqual({ sub: "ann" });
    expect(claimsOf({ type: "visitor", visitedDatabase: "app" })).toEqual({});
    expect(claimsOf({ type: "jwt", claims: { org: "red" } })).toEqual({ org: "red" });
    expect(() => claimsOf({ type: "jwt" })).toThrow(/FORBIDDEN.*reconnect/);
  }));

test.each([
  [false, "none"],
  [true, "unknown"],
])("a refused write that is repeated: %s has the outcome %s", (isRepeated, outcome) =>
  withAccess(async ({ access, ann }) => {
    const guard = access.guard(answering(String), callerOf({ ...ann, roles: ["read"] }));
    const write = { session: 1, sequence: 1, floor: 1, isRepeated };

    expect(() => guard.execute(PUT, { write })).toThrow(
      expect.objectContaining({ code: "FORBIDDEN", outcome }),
    );
  }),
);

test("the guard forgets the transactions that have ended without its knowledge", () =>
  withAccess(async ({ access, ann }) => {
    const looks: number[] = [];
    const begin = async () => {
      const id = looks.push(0) - 1;
      return {
        get isOpen() {
          looks[id]!++;
          return false;
        },
      };
    };
    const guard = access.guard({ begin } as unknown as DatabaseExecutor, callerOf(ann));

    for (let count = 0; count < 256; count++) await guard.begin({});

    expect(new Set(looks)).toEqual(new Set([1]));
  }));

test("the guard of a removed user begins no transaction", () =>
  withAccess(async ({ access, accounts, ann }) => {
    const guard = access.guard(answering(String), callerOf(ann));

    await accounts.change({ action: "removeUser", name: "ann" }, {});

    await expect(guard.begin({})).rejects.toThrow("UNAUTHENTICATED");
  }));

test.each([
  ["read", true],
  ["write", undefined],
])("the retryable commit of a caller with the role %s is marked as read-only: %s", (role, is) =>
  withAccess(async ({ access, ann }) => {
    const transaction = { id: "1", isOpen: true, ...answering(({ retryable }) => retryable) };
    const database = { begin: () => Promise.resolve(transaction) } as unknown as DatabaseExecutor;
    const begun = await access.guard(database, callerOf({ ...ann, roles: [role] })).begin({});

    const seen = await begun.execute({ type: "commit" }, { retryable: {} as never });

    expect(seen).toEqual({ isReadOnly: is });
  }),
);

test("a request that rules cannot restrict does not reach the database for a ruled caller", () =>
  withAccess(async ({ access, ann }) => {
    const guard = access.guard(answering(String), callerOf({ ...ann, roles: ["ruled"] }));

    expect(() => guard.execute(GET, {})).toThrow("restricted by rules");
  }));

test.each([
  [4900, true],
  [5100, false],
])("a revocation is enforced if an earlier write ends within %i ms: %s", (writeMs, isEnforced) =>
  withAccess(async ({ world, access, accounts, ann }) => {
    const guard = access.guard(
      answering(() => world.sleep(writeMs)),
      callerOf(ann),
    );
    const writing = guard.execute(PUT, {});

    await accounts.change({ action: "changeUser", name: "ann", revoke: ["write"] }, {});

    expect(await access.untilEnforced()).toBe(isEnforced);
    await writing;
    expect(await access.untilEnforced()).toBe(true);
  }),
);

test("a connection opens at most 32 sessions per second, and failed attempts do not count", () =>
  withAccess(async ({ world, access, ann }) => {
    let isLeading = false;
    const openSession = async (): Promise<number> => {
      if (isLeading) return 1;
      throw notLeader(undefined);
    };
    const replica = access.replicaFor(ann, { openSession } as HostedReplica)!;
    for (let count = 0; count < 40; count++)
      await expect(replica.openSession()).rejects.toThrow("NOT_LEADER");
    isLeading = true;

    for (let count = 0; count < 32; count++) await replica.openSession();

    await expect(replica.openSession()).rejects.toMatchObject({
      code: "RATE_LIMITED",
      details: { retryAfterMs: 32, max: 32 },
    });
    await world.sleep(32);
    expect(await replica.openSession()).toBe(1);
  }));

test("neither a node nor a visitor gets sessions", () =>
  withAccess(async ({ world, access, ann }) => {
    const { replica } = await world.app("n1");
    const write = { session: 1, sequence: 1, floor: 1, isRepeated: true };

    const visited = access.replicaFor({ ...ann, type: "visitor" }, replica)!;

    expect(access.replicaFor({ ...ann, type: "node" }, replica)).toBeUndefined();
    expect(visited.version).toBe(replica!.version);
    await expect(visited.openSession()).rejects.toThrow("FORBIDDEN");
    await expect(visited.outcomeOf(write)).rejects.toThrow("FORBIDDEN");
  }));

test("a tenant that was suspended begins no transaction on a connection that is still open", () =>
  withAccess(async ({ world, access, accounts }) => {
    const tenant = { name: "app", id: "1", quotas: {}, createdAtMs: 0, afterVersion: 0 };
    const enter = (state: string): Promise<boolean> =>
      accounts.commit(() => [
        { type: "put", key: ["tenants", "app"], value: { ...tenant, state } },
      ]);
    await enter("active");
    const jwt: Principal = { ...ANN, type: "jwt", claims: {}, ruledDatabase: "app" };
    const guard = access.guard(hostedExecutor(await world.app("n1")), callerOf(jwt));
    const open = await guard.begin({});

    await enter("suspended");
    await access.untilEnforced();

    expect(open.isOpen).toBe(false);
    await expect(guard.begin({})).rejects.toThrow("TENANT_SUSPENDED");
  }));

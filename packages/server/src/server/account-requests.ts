import { type Clock, isKvsError } from "@kvs/env";
import {
  type AccountChange,
  type AccountLists,
  type Batches,
  type DataRequest,
  type DatabaseExecutor,
  type Principal,
  type RequestContext,
  type RequestOf,
  protocolError,
  requireUnderRules,
} from "@kvs/protocol/internal";
import { type Access } from "../access/access.ts";
import { type Accounts } from "../accounts/account-view.ts";
import { BUILT_IN_ROLES } from "../accounts/rights.ts";
import { type Caller, type Guard } from "../base/guard.ts";
import { type TenantService, isAboutTenants } from "../tenants/tenant-service.ts";

/** Whoever finds a connection open could otherwise try passwords on it as fast as the server answers. */
const GUESS_PAUSE_MS = 1000;

type Listed = AccountLists[keyof AccountLists];

/** Answers the requests about accounts and tenants, and passes all others on. It stands behind the check of rights. */
export class AccountRequests {
  readonly #clock: Clock;
  readonly #access: Access;
  readonly #accounts: Accounts | undefined;
  readonly #tenants: TenantService | undefined;
  /** When each user may try its old password again. An entry lasts for one pause. */
  readonly #pausedUntilMs = new Map<string, number>();

  constructor(
    clock: Clock,
    access: Access,
    accounts: Accounts | undefined,
    tenants?: TenantService,
  ) {
    this.#tenants = tenants;
    this.#clock = clock;
    this.#access = access;
    this.#accounts = accounts;
  }

  readonly guard: Guard = (database, caller) => {
    const inner = this.#tenants?.guard(database, caller) ?? database;
    const execute = (request: DataRequest, context: RequestContext): unknown => {
      // This is the first of the layers that answer requests themselves, and none of them knows rules.
      if (context.claims !== undefined) requireUnderRules(request);
      if (request.type === "accounts") return this.#list(request, caller.principal);
      if (request.type === "changeAccounts") return this.#change(request, context, caller);
      if (!isAboutTenants(request)) return inner.execute(request, context);
      this.#require();
      return this.#tenants!.answer(request, context, caller);
    };
    return {
      execute: execute as DatabaseExecutor["execute"],
      begin: (options) => inner.begin(options),
    };
  };

  async #list({ of }: RequestOf<"accounts">, principal: Principal): Promise<Batches<Listed>> {
    const accounts = this.#require();
    await accounts.catchUp();
    const listed = LISTS[of](accounts, principal).toSorted((a, b) => (a.name < b.name ? -1 : 1));
    // A role may take 70 KB, a user or a key 5 KB.
    const stepMax = of === "roles" ? 16 : 256;
    return {
      async next(itemsMax) {
        const items = listed.splice(0, Math.min(itemsMax, stepMax));
        return { items, isEnd: listed.length === 0 };
      },
      close: () => Promise.resolve(),
    };
  }

  async #change(
    request: RequestOf<"changeAccounts">,
    context: RequestContext,
    caller: Caller,
  ): Promise<undefined> {
    const { change } = request;
    const isOwn = change.action === "changePassword";
    const accounts = this.#require();
    // Changes take turns, and this one needs no right: unchecked, thousands of it would keep a revocation waiting.
    if (isOwn) this.#beginGuess(change, caller.principal);
    try {
      await accounts.change(change, context, () => {
        // The caller may have lost its rights while earlier changes were made.
        this.#access.require(caller, request);
        context.checkDefinition?.(subjectOf(change, accounts, caller.principal));
      });
    } catch (error) {
      if (!isKvsError(error, "FORBIDDEN") && isOwn) this.#pausedUntilMs.delete(change.name);
      throw error;
    }
    if (isOwn) this.#pausedUntilMs.delete(change.name);
    await this.#access.untilEnforced();
  }

  /** @throws {KvsError} `FORBIDDEN` for the password of another user; `RATE_LIMITED` during a guess, or soon after a wrong one. */
  #beginGuess({ name }: AccountChange, principal: Principal): void {
    if (principal.type !== "user" || principal.name !== name) {
      throw protocolError(
        "FORBIDDEN",
        "only a user's own password can be changed this way; log in as that user",
      );
    }
    const nowMs = this.#clock.monotonicMs();
    for (const [user, untilMs] of this.#pausedUntilMs) {
      if (untilMs <= nowMs) this.#pausedUntilMs.delete(user);
    }
    const untilMs = this.#pausedUntilMs.get(name);
    if (untilMs !== undefined) {
      const retryAfterMs = Math.ceil(untilMs - nowMs);
      const message = `too many attempts to change the password; try again in ${retryAfterMs} ms`;
      throw protocolError("RATE_LIMITED", message, { details: { retryAfterMs } });
    }
    this.#pausedUntilMs.set(name, nowMs + GUESS_PAUSE_MS);
  }

  #require(): Accounts {
    if (this.#accounts !== undefined) return this.#accounts;
    const message =
      "this server does not support accounts, because it serves a program's own databases; " +
      "accounts require kvs-server or a ReplicatedNode";
    throw protocolError("PROTOCOL_BAD_REQUEST", message);
  }
}

/** The user, role or key that a change is about, as its list shows it. */
function subjectOf(
  change: AccountChange,
  accounts: Accounts,
  caller: Principal,
): Listed | undefined {
  const { action } = change;
  const list = action.endsWith("Role") ? "roles" : action.endsWith("Key") ? "keys" : "users";
  return LISTS[list](accounts, caller).find(({ name }) => name === change.name);
}

/** Each names the members that it shows, so that no verifier, hash or stamp can leave by being added to an account. */
const LISTS: Record<keyof AccountLists, (accounts: Accounts, caller: Principal) => Listed[]> = {
  users: ({ users }) =>
    Array.from(
      users.values(),
      ({ name, roles, limits = {}, scram, isDisabled, createdAtMs, tenant }) => ({
        name,
        roles,
        limits,
        hasPassword: scram !== undefined,
        isDisabled,
        createdAtMs,
        ...(tenant !== undefined && { tenant }),
      }),
    ),
  roles: ({ roles }) =>
    Array.from(new Map([...BUILT_IN_ROLES, ...roles]), ([name, grants]) => ({
      name,
      grants,
      isBuiltIn: !roles.has(name),
    })),
  keys: ({ keys }) =>
    Array.from(
      keys.values(),
      ({ name, id, roles, limits = {}, createdAtMs, expiresAtMs, tenant }) => ({
        name,
        id,
        roles,
        limits,
        createdAtMs,
        expiresAtMs,
        ...(tenant !== undefined && { tenant }),
      }),
    ),
  password(accounts, { type, name }) {
    const scram = type === "user" ? accounts.user(name)?.scram : undefined;
    return scram === undefined ? [] : [{ name, salt: scram.salt, iterations: scram.iterations }];
  },
};

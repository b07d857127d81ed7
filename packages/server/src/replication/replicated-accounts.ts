import { type Environment, Mutex, TurnBudget } from "@kvs/env";
import {
  type AccountChange,
  type CallerLimits,
  type NumberedWrite,
  type Grant,
  type Principal,
  type RequestContext,
  type ScramVerifier,
  checkAccountChange,
  normalAccountName,
  protocolError,
} from "@kvs/protocol/internal";
import {
  type DatabaseEngine,
  type FollowedKey,
  KeyFollower,
  StoreId,
} from "@kvs/query/engine/internal";
import { type NodeId } from "@kvs/raft";
import { type Store } from "@kvs/txn";
import { AccountRows } from "../accounts/account-rows.ts";
import { type Accounts, type KeyAccount, type UserAccount } from "../accounts/account-view.ts";
import { evaluateChange } from "../accounts/evaluate-change.ts";
import { grantsOf } from "../accounts/rights.ts";
import { type TenantRecord } from "../accounts/tenant-rows.ts";
import { ClusterRows } from "./cluster-rows.ts";
import { CLUSTER_DATABASE, listsMember } from "./membership/membership-store.ts";
import { type Replica } from "./replica.ts";
import { type StoreCopy } from "./replica-state.ts";

/** The node that has the accounts. */
export interface AccountHolder {
  readonly nodeId: NodeId;
  /** Whether the node joined an existing cluster. */
  readonly isInvited: boolean;
  /** A witness has no data, and so knows no accounts. */
  readonly isWitness: boolean;
}

/**
 * The accounts of a node of a cluster.
 *
 *   leader: evaluates a change against its view ──▶ the cluster's log ──▶ every node: view, then store
 *
 * 1. The in-memory view takes each batch before the store does, and takes the rows of a snapshot before readers see
 *    that snapshot. So the view is never older than the data, and on the leader it has every acknowledged change.
 * 2. One change is evaluated at a time, after the one before it was applied or has failed.
 */
export class ReplicatedAccounts implements Accounts, StoreCopy {
  revision = 0;
  /** The other rows of the cluster's database. They are kept here because the same pass over each batch finds them. */
  readonly clusterRows: ClusterRows = new ClusterRows();
  readonly #environment: Environment;
  readonly #holder: AccountHolder;
  readonly #changing = new Mutex();
  readonly #listeners = new Set<() => void>();
  #rows = new AccountRows();
  #follower = new KeyFollower(CLUSTER_DATABASE);
  #storeId: StoreId | undefined;
  #replica: Replica | undefined;
  #isComplete: boolean | undefined;
  /**
   * The request to the leader that is in flight, and the next one, which serves callers that arrived after the first
   * was sent.
   */
  #asking: Promise<void> | undefined;
  #askingNext: Promise<void> | undefined;

  constructor(environment: Environment, holder: AccountHolder) {
    this.#environment = environment;
    this.#holder = holder;
  }

  /** Sets the replica through which accounts are changed. Call it once, before clients connect. */
  attachReplica(replica: Replica): void {
    this.#replica = replica;
  }

  /** As in `SiteState`. It is kept here for the same reason as `clusterRows`. */
  get storeId(): string | undefined {
    return this.#holder.isWitness ? undefined : this.#storeId?.value;
  }

  get hasAccounts(): boolean {
    return this.#rows.users.size > 0;
  }

  get tokenKey(): Uint8Array | undefined {
    return this.#rows.tokenKey;
  }

  get users(): ReadonlyMap<string, UserAccount> {
    return this.#rows.users;
  }

  get keys(): ReadonlyMap<string, KeyAccount> {
    return this.#rows.keys;
  }

  get roles(): ReadonlyMap<string, readonly Grant[]> {
    return this.#rows.roles;
  }

  get tenants(): Accounts["tenants"] {
    return this.#rows.tenants;
  }

  get logouts(): Accounts["logouts"] {
    return this.#rows.logouts;
  }

  get usage(): Accounts["usage"] {
    return this.#rows.usage;
  }

  get shortSaltShare(): number {
    return this.#rows.saltLengths.shortShare;
  }

  get isLeading(): boolean {
    return this.#replica!.leadership.engine !== undefined;
  }

  get isComplete(): boolean {
    this.#isComplete ||= this.isLeading || this.#replica!.hasCaughtUp;
    return this.#isComplete;
  }

  user(name: string): UserAccount | undefined {
    return this.#rows.users.get(normalAccountName(name));
  }

  key(id: string): KeyAccount | undefined {
    return this.#rows.keys.get(id);
  }

  limitsOf({ type, name, keyId = "" }: Principal): CallerLimits | undefined {
    if (type === "user") return this.user(name)?.limits;
    return type === "key" ? this.key(keyId)?.limits : undefined;
  }

  tenantOf(principal: Principal): TenantRecord | undefined {
    const [{ type, name, keyId = "", claims }, { tenants }] = [principal, this.#rows];
    if (tenants.size === 0) return undefined;
    if (claims !== undefined) return tenants.get(this.#onlyDatabaseOf(principal));
    if (type !== "user" && type !== "key") return undefined;
    return tenants.get((type === "user" ? this.user(name) : this.key(keyId))?.tenant ?? "");
  }

  /** The database in which a JWT or a visitor has all its rights; empty if there is no such database. */
  #onlyDatabaseOf({ ruledDatabase, visitedDatabase, roles = [] }: Principal): string {
    const names = new Set(grantsOf(roles, this.#rows.roles).map(({ database = "" }) => database));
    return ruledDatabase ?? visitedDatabase ?? (names.size === 1 ? [...names][0]! : "");
  }

  catchUp(): Promise<void> {
    if (this.#holder.isWitness) return Promise.resolve();
    if (this.#asking === undefined) {
      this.#asking = this.#replica!.confirm().finally(() => (this.#asking = undefined));
      return this.#asking;
    }
    const askAgain = (): Promise<void> => {
      this.#askingNext = undefined;
      return this.catchUp();
    };
    this.#askingNext ??= this.#asking.then(askAgain, askAgain);
    return this.#askingNext;
  }

  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  async load(store: Store): Promise<() => void> {
    const [rows, follower] = [new AccountRows(), new KeyFollower(CLUSTER_DATABASE)];
    const { nodeId, isInvited } = this.#holder;
    const others: FollowedKey[] = [];
    for await (const row of follower.read(store, TurnBudget.of(this.#environment.clock))) {
      if (!rows.take(row)) others.push(row);
    }
    const storeId = await StoreId.read(this.#environment, store);
    const isListed = others.some((row) => listsMember(row, nodeId));
    // A node that has joined replays the cluster's past first. Its accounts count as complete only once its data list
    // it as a member, which also holds if it restarts during the replay.
    this.#isComplete ??= isInvited ? isListed : store.publishedTs > 0;
    return () => {
      this.#rows = rows;
      this.#follower = follower;
      this.#storeId = storeId;
      this.clusterRows.replace(others);
      this.#changed();
    };
  }

  follow(batch: Uint8Array): void {
    this.#storeId?.follow(batch);
    const changes = this.#follower.changesIn(batch);
    if (changes === undefined) return;
    const taken = changes.filter((change) => this.#rows.take(change));
    if (taken.length > 0) this.#changed();
    if (taken.length < changes.length) this.clusterRows.apply(changes);
  }

  /** The keys of the cluster's database that a batch would write. */
  keysIn(batch: Uint8Array): readonly FollowedKey[] | undefined {
    return this.#follower.changesIn(batch);
  }

  async change(given: AccountChange, context: RequestContext, allow?: () => void): Promise<void> {
    const change = checkAccountChange(given);
    const replica = this.#replica!;
    const evaluate = (): ReturnType<typeof evaluateChange> => {
      allow?.();
      return evaluateChange(this.#environment, this.#rows, change);
    };
    const write = async (): Promise<unknown> => {
      const { engine } = replica;
      // If leadership has moved meanwhile, this engine writes nothing.
      const { executor } = engine.database(CLUSTER_DATABASE);
      return executor.execute({ type: "batch", operations: evaluate() }, { write: context.write });
    };
    const rules = { isProof: () => true, recall: () => undefined };
    await this.#changing.run(() => replica.write(write, rules, context.write));
  }

  leaderEngine(): DatabaseEngine {
    const { leadership } = this.#replica!;
    leadership.require();
    return leadership.engine!;
  }

  commit(evaluate: Parameters<Accounts["commit"]>[0], write?: NumberedWrite): Promise<boolean> {
    const replica = this.#replica!;
    const body = async (): Promise<boolean> => {
      // If leadership moves meanwhile, this engine writes nothing.
      const { executor } = replica.engine.database(CLUSTER_DATABASE);
      const operations = await evaluate();
      if (operations.length > 0) await executor.execute({ type: "batch", operations }, { write });
      return operations.length > 0;
    };
    const rules = { isProof: (hasWritten: boolean) => hasWritten, recall: () => true };
    return this.#changing.run(() => replica.write(body, rules, write));
  }

  createFirstAdministrator(name: string, verifier: ScramVerifier): Promise<void> {
    return this.change({ action: "createUser", name, verifier, grant: ["admin"] }, {}, () => {
      if (!this.hasAccounts) return;
      const message = "an administrator already exists; log in as that user to create more users";
      throw protocolError("ACCOUNT_EXISTS", message);
    });
  }

  #changed(): void {
    this.revision++;
    for (const listener of this.#listeners) listener();
  }
}

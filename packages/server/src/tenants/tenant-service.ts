/**
 * The tenants of one node. A tenant is a database, the accounts that are bound to it, and a record (tenant-rows.ts).
 *
 * | what | where |
 * |---|---|
 * | isolation, and the states | the roles of its accounts, and tenancy.ts as a part of their rights |
 * | quotas of rates and connections | a share in the `Limiter` |
 * | the quota of memory | limits/owners.ts, which queries ask |
 * | the quota of storage | storage-survey.ts measures, and tenant-guard.ts and growth-quota.ts refuse |
 * | fairness | limits/owners.ts, tenant-guard.ts, turn-sharing.ts and the `TurnBudget` |
 * | moves and restores | tenant-moves.ts |
 * | metering | meters.ts counts, and usage-reports.ts commits |
 *
 * This file answers the requests about tenants. A connection of an account that is not bound passes nothing else of this.
 */
import {
  type Environment,
  type HttpRequest,
  type HttpResponse,
  TurnBudget,
  assert,
  quote,
} from "@kvs/env/internal";
import {
  type Batches,
  type DataRequest,
  type DatabaseExecutor,
  type MoveProgress,
  type NumberedWrite,
  type Principal,
  type RequestContext,
  type RequestOf,
  type TenantChange,
  type TenantChanged,
  type TenantDescription,
  checkTenantChange,
  protocolError,
} from "@kvs/protocol/internal";
import { type Access } from "../access/access.ts";
import { type Accounts } from "../accounts/account-view.ts";
import { type TenantRecord, byteHoursAt, stateOf } from "../accounts/tenant-rows.ts";
import { type Caller } from "../base/guard.ts";
import { type Service } from "../base/service.ts";
import { isCall } from "../calls/admit.ts";
import { NODE_CALLS } from "../calls/node-calls.ts";
import { type OperationRegistry } from "../operations/operation-registry.ts";
import {
  type FoundDatabase,
  evaluateCreate,
  evaluateDrop,
  evaluateRemoval,
  evaluateUpdate,
} from "./evaluate-tenant.ts";
import { Meters } from "./meters.ts";
import { StorageSurvey } from "./storage-survey.ts";
import { TenantGuard } from "./tenant-guard.ts";
import { evaluateMove, highestVersionOf, progressOf } from "./tenant-moves.ts";
import { TurnSharing } from "./turn-sharing.ts";
import { UsageReports, type UsageReportsDependencies } from "./usage-reports.ts";

/** Tenants in one step of a list. */
const STEP_MAX = 256;
/** In whose name the operations of a halted tenant are killed. */
const SERVER: Principal = { type: "node", name: "", method: "none", connection: 0, address: "" };

export interface TenantServiceDependencies extends Omit<UsageReportsDependencies, "meters"> {
  readonly access: Access;
  readonly operations: OperationRegistry;
  readonly addresses: () => Pick<TenantChanged, "mongodbHosts" | "isEncrypted">;
}

export class TenantService implements Service {
  readonly meters: Meters = new Meters();
  readonly #deps: TenantServiceDependencies;
  readonly #environment: Environment;
  readonly #accounts: Accounts;
  readonly #reports: UsageReports;
  readonly #survey: StorageSurvey;
  readonly #turns: TurnSharing;
  /** By the id of the tenant. Two removals at once could outlast the record, and the slower would remove a new tenant's data. */
  readonly #removals = new Map<string, Promise<void>>();
  /** The revision of the accounts for which operations were last killed. */
  #revision = 0;

  constructor(deps: TenantServiceDependencies) {
    this.#deps = deps;
    this.#environment = deps.environment;
    this.#accounts = deps.accounts;
    this.#reports = new UsageReports({ ...deps, meters: this.meters });
    this.#survey = new StorageSurvey(deps.environment.clock, deps.accounts, this.meters);
    this.#turns = new TurnSharing(TurnBudget.of(deps.environment.clock));
  }

  /** Puts a `TenantGuard` before the database if the caller's account is bound to a tenant. */
  guard(inner: DatabaseExecutor, caller: Caller): DatabaseExecutor {
    const tenant = this.#accounts.tenantOf(caller.principal);
    if (tenant === undefined) return inner;
    return new TenantGuard(inner, {
      accounts: this.#accounts,
      survey: this.#survey,
      turns: this.#turns,
      tenant,
      meter: this.meters.hold(tenant, caller),
    });
  }

  /** Answers a request about tenants. It stands behind the check of rights. */
  answer(
    request: RequestOf<"tenants" | "changeTenant" | "moveTenant">,
    context: RequestContext,
    caller: Caller,
  ): Promise<Batches<TenantDescription> | TenantChanged | MoveProgress> {
    if (request.type === "tenants") return this.#list(request, caller.principal);
    if (request.type === "moveTenant") return this.#move(request, context.write, caller);
    return this.#change(request, context, caller);
  }

  addMetrics(): void {
    // The usage of tenants is in the cluster's database, and the request `tenants` shows it.
  }

  health(): undefined {
    return undefined;
  }

  /** Answers the report of another node; `undefined` for any other request. */
  answerNode(request: HttpRequest): Promise<HttpResponse> | undefined {
    return isCall(NODE_CALLS.usage, request) ? this.#reports.answer(request) : undefined;
  }

  /** Called a few times a second. */
  sweep(nowMs: number): void {
    this.#reports.sweep(nowMs);
    this.#survey.sweep(nowMs);
    this.#turns.sweep(nowMs);
    this.#killHalted();
  }

  /** Reports the last counts. `undefined` if there are none. */
  close(): Promise<unknown> | undefined {
    return this.#reports.hasCounts ? this.#reports.close() : undefined;
  }

  async #list(
    { isOwn, name }: RequestOf<"tenants">,
    principal: Principal,
  ): Promise<Batches<TenantDescription>> {
    const accounts = this.#accounts;
    // Only the leader can bring the figures up to date, so the others name it. A standby answers with what it has.
    if (!isOwn && this.#deps.cluster.status().isStandby !== true) accounts.leaderEngine();
    await accounts.catchUp();
    const only = isOwn ? this.#ownName(principal) : name;
    const names = only === undefined ? [...accounts.tenants.keys()].toSorted() : [only];
    // A tenant's own question must not cost the leader a commit.
    if (!isOwn && accounts.isLeading && accounts.tenants.size > 0) {
      const tenant = accounts.tenants.get(only ?? "");
      await this.#reports.flush();
      await this.#survey.update(tenant === undefined ? [] : [tenant]);
    }
    return {
      next: async (itemsMax) => {
        const step = names.splice(0, Math.min(itemsMax, STEP_MAX));
        return { items: step.flatMap((each) => this.#describe(each)), isEnd: names.length === 0 };
      },
      close: () => Promise.resolve(),
    };
  }

  /** Empty without a tenant. A ruled caller has none here, since the usage would tell it of hidden documents. */
  #ownName(principal: Principal): string {
    return this.#deps.access.isRuled(principal)
      ? ""
      : (this.#accounts.tenantOf(principal)?.name ?? "");
  }

  /** None if there is no such tenant. */
  #describe(name: string): TenantDescription[] {
    const { tenants, usage } = this.#accounts;
    const [tenant, used] = [tenants.get(name), usage.ofTenants.get(name)];
    if (tenant === undefined || used === undefined) return [];
    const { id, movedTo, quotas, createdAtMs } = tenant;
    const { storageBytes, requests, bytesIn, bytesOut } = used;
    const storageByteHours = Math.floor(byteHoursAt(used, usage.timeMs));
    const record = {
      name,
      id,
      state: stateOf(tenant),
      ...(movedTo !== undefined && { movedTo }),
      quotas,
      createdAtMs,
    };
    return [{ ...record, storageBytes, usage: { requests, bytesIn, bytesOut, storageByteHours } }];
  }

  async #change(
    request: RequestOf<"changeTenant">,
    { write, checkDefinition }: RequestContext,
    caller: Caller,
  ): Promise<TenantChanged> {
    const change = checkTenantChange(request.change);
    const { action, name, state = "active" } = change;
    const { access, cluster, addresses } = this.#deps;
    const accounts = this.#accounts;
    let isChanged = await accounts.commit(async () => {
      const operations = await this.#evaluate(change);
      access.require(caller, request); // the caller may have lost its rights while earlier changes were made
      checkDefinition?.(this.#describe(name)[0]);
      return operations;
    }, write);
    this.#killHalted();
    const isEnforced = await access.untilEnforced();
    if (!isEnforced && (action === "drop" || state !== "active")) throw stillWriting(name);
    const tenant = accounts.tenants.get(name);
    if (action === "drop" && tenant?.state === "dropping") {
      await this.#remove(tenant);
      isChanged = true;
    } else if (action === "change") this.#survey.noteWrite(name); // an administrator may have filled it meanwhile
    const { members } = cluster.status();
    const hosts = members.filter(({ role }) => role !== "witness").map(({ address }) => address);
    return { isChanged, hosts, ...addresses() };
  }

  async #evaluate(change: TenantChange): Promise<ReturnType<typeof evaluateDrop>> {
    const [{ action, name }, accounts] = [change, this.#accounts];
    if (action === "drop") return evaluateDrop(accounts, name);
    if (action === "change") return evaluateUpdate(this.#environment, accounts, change);
    return evaluateCreate(this.#environment, accounts, change, await this.#prepare(name, true));
  }

  /** Reads the version of the database of a tenant, and its size if the tenant is about to be created. */
  async #prepare(name: string, mayBeNew: boolean): Promise<FoundDatabase> {
    const accounts = this.#accounts;
    const engine = accounts.leaderEngine();
    const isNew = mayBeNew && !accounts.tenants.has(name);
    const storageBytes = isNew ? await engine.storageBytes(name) : 0;
    return { storageBytes, version: engine.replica.version };
  }

  async #move(
    request: RequestOf<"moveTenant">,
    write: NumberedWrite | undefined,
    caller: Caller,
  ): Promise<MoveProgress> {
    const [{ step }, { access }, accounts] = [request, this.#deps, this.#accounts];
    const { name } = checkTenantChange({ action: "change", name: step.name });
    await accounts.commit(async () => {
      const found = await this.#prepare(name, step.action === "receive");
      access.require(caller, request);
      const operations = evaluateMove(this.#environment, accounts, step, found);
      const highest = operations.length > 0 ? highestVersionOf(step) : undefined;
      if (highest !== undefined)
        await accounts.leaderEngine().versionsOf(name).raiseVersions(highest);
      return operations;
    }, write);
    const hasLeft = accounts.tenants.get(name)?.move?.phase === "left";
    const highest = hasLeft
      ? await accounts.leaderEngine().versionsOf(name).highestVersion()
      : undefined;
    const progress = progressOf(accounts, step, highest);
    this.#killHalted();
    if (step.action === "activate" || step.action === "endRestore") this.#survey.noteWrite(name);
    const forbidsWrites = ["pause", "receive", "beginRestore"].includes(step.action);
    return { ...progress, isEnforced: !forbidsWrites || (await access.untilEnforced()) };
  }

  /** The second step of a drop: the data go, and then the record. */
  #remove(tenant: TenantRecord): Promise<void> {
    const { name, id, state } = tenant;
    assert(state === "dropping", "only the data of a tenant that is being dropped are removed");
    const accounts = this.#accounts;
    const remove = async (): Promise<void> => {
      await accounts.leaderEngine().database(name).dropDatabase();
      await accounts.commit(() => evaluateRemoval(accounts, tenant));
    };
    const removal = this.#removals.get(id) ?? remove().finally(() => this.#removals.delete(id));
    this.#removals.set(id, removal);
    return removal;
  }

  /** A connection that is closed ends its reads and transactions, but a long write would go on, and so would the cursor of a gateway. */
  #killHalted(): void {
    const { accounts, operations } = this.#deps;
    if (this.#revision === accounts.revision) return;
    this.#revision = accounts.revision;
    const halted = [...operations.snapshot().keys()].filter((operation) => {
      const { state: own } = accounts.tenantOf(operation.asker.principal) ?? {};
      const { state } = accounts.tenants.get(operation.database ?? "") ?? {};
      const isHalted = own === "suspended" || own === "moved" || state === "dropping";
      const isOrphan =
        operation.type === "cursor" && isRemoved(accounts, operation.asker.principal);
      return (isHalted && this.meters.size > 0) || isOrphan;
    });
    operations.kill(halted, SERVER);
  }
}

/** It also holds for the accounts of a tenant that was dropped between two sweeps. */
function isRemoved(accounts: Accounts, { type, name, keyId = "" }: Principal): boolean {
  if (type === "key") return accounts.key(keyId) === undefined;
  return type === "user" && accounts.user(name) === undefined;
}

/** Whether `TenantService.answer` takes a request. */
export function isAboutTenants(
  request: DataRequest,
): request is RequestOf<"tenants" | "changeTenant" | "moveTenant"> {
  const { type } = request;
  return type === "tenants" || type === "changeTenant" || type === "moveTenant";
}

function stillWriting(name: string): Error {
  const message =
    `the tenant ${quote(name)} no longer accepts writes, but an earlier ` +
    "write may still be running; retry the call";
  return protocolError("DEADLINE_EXCEEDED", message, { outcome: "applied" });
}

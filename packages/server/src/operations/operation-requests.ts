/** Answers the requests about operations. It stands behind the check of rights, and decides what that cannot: whose they are. */
import { TurnBudget } from "@kvs/env";
import {
  type CallerDescription,
  type ConnectionList,
  type DataRequest,
  type LockWaitDescription,
  type OperationDescription,
  type OperationList,
  type Principal,
  type RequestOf,
} from "@kvs/protocol";
import { type Access } from "../access/access.ts";
import { forbidden } from "../access/refusals.ts";
import { type Caller, type Guard } from "../base/guard.ts";
import { type Asker, type Operation, type Subject } from "./operation.ts";
import { type Blockage, type OperationRegistry } from "./operation-registry.ts";
import { type RequestText, shortName, textOf, textOfRequest } from "./request-text.ts";
import { type OwnRequests, TrackedExecutor } from "./tracked-executor.ts";

/** An operation takes up to 10 KB of an answer, and a connection 1 KB. */
const OPERATIONS_MAX = 1000;
const CONNECTIONS_MAX = 10_000;

export class OperationRequests {
  readonly #registry: OperationRegistry;
  readonly #access: Access;
  readonly #nodeName: () => string;
  readonly #others: OwnRequests;

  /** @param others Answers further requests about this node. */
  constructor(
    registry: OperationRegistry,
    access: Access,
    nodeName: () => string,
    others: OwnRequests,
  ) {
    this.#others = others;
    this.#registry = registry;
    this.#access = access;
    this.#nodeName = nodeName;
  }

  /** The innermost guard, so that refused requests are not listed, and the audit log has the outcome of killed ones. */
  readonly guard: Guard = (inner, caller) =>
    new TrackedExecutor(this.#registry, inner, caller, this.#answer);

  readonly #answer = (request: DataRequest, caller: Caller): unknown => {
    if (request.type === "operations") return this.#list(request, caller.principal);
    if (request.type === "killOperation") return this.#kill(request.id, caller);
    if (request.type === "connections") return this.#connections(request, caller.principal);
    if (request.type !== "top") return this.#others(request, caller);
    return { node: this.#nodeName(), collections: this.#registry.usage.list() };
  };

  async #list(request: RequestOf<"operations">, viewer: Principal): Promise<OperationList> {
    const isShown = this.#filterOf(request, viewer);
    const all = this.#registry.snapshot();
    const working = new Set(
      Array.from(all.keys(), (each) =>
        each.idleSinceMs === undefined ? each.transaction : undefined,
      ),
    );
    // A command stands for the cursor that it is opening.
    const shown = [...all].filter(
      ([each]) => isShown(each.asker) && each.command?.hasEnded !== false,
    );
    const operations: OperationDescription[] = [];
    for (const [operation, blockage] of shown.slice(0, OPERATIONS_MAX)) {
      await TurnBudget.of(this.#registry.clock).wait();
      if (operation.hasEnded) continue;
      const { type, idleSinceMs } = operation;
      const isActive = idleSinceMs === undefined || type === "indexBuild" || working.has(operation);
      const description = this.#describe(operation, blockage, viewer);
      operations.push({ ...description, isActive: isActive || blockage !== undefined });
    }
    const omittedCount = Math.max(0, shown.length - OPERATIONS_MAX);
    return { node: this.#nodeName(), operations, omittedCount };
  }

  #describe(
    operation: Operation,
    blockage: Blockage | undefined,
    viewer: Principal,
  ): Omit<OperationDescription, "isActive"> {
    const { id, type, asker, database, beganMs } = operation;
    const text = describeSubject(operation.subject!);
    const { name, collection, shape, query, command } = text;
    const nowMs = this.#registry.clock.monotonicMs();
    const { showsValues, showsKey } = this.#shownOf(operation, text, viewer);
    return {
      id,
      type,
      name,
      database,
      collection,
      ageMs: Math.floor(nowMs - beganMs),
      isKilled: operation.aborted,
      ...describeCaller(asker),
      transaction: operation.transactionId,
      shape,
      ...(showsValues && { query, command }),
      waitsFor: blockage && describeWait(blockage, nowMs, showsKey),
    };
  }

  /** Another account's values and locked key are shown to a viewer who may read every place that they can be of. */
  #shownOf(
    { asker, database, transactionId }: Operation,
    { name, collection, isPipeline }: Partial<RequestText>,
    viewer: Principal,
  ): { readonly showsValues: boolean; readonly showsKey: boolean } {
    if (isSameAccount(asker.principal, viewer)) {
      // A ruled request may wait for the key of a document that is hidden from it.
      return { showsValues: true, showsKey: !this.#access.isRuled(viewer) };
    }
    const place = { database, collection: isPipeline === true ? undefined : collection };
    const showsValues = this.#access.authorise(viewer, { operation: "find", ...place });
    // A pipeline that is too long to be shown has no `isPipeline`, and still writes another collection.
    const isOfCollection = place.collection !== undefined && name !== "aggregate";
    if (isOfCollection && transactionId === undefined)
      return { showsValues, showsKey: showsValues };
    // The requests of a transaction share its wait. A gateway's transaction, or its list of writes, spans databases.
    const spans =
      asker.origin?.hasCommands === true && (transactionId !== undefined || !collection);
    const whole = { database: spans ? undefined : database };
    const showsKey = (["find", "scan"] as const).every((operation) =>
      this.#access.authorise(viewer, { operation, ...whole }),
    );
    return { showsValues, showsKey };
  }

  /** @throws {KvsError} `FORBIDDEN`. */
  #kill(id: number, caller: Caller): boolean {
    const { principal } = caller;
    const need = { operation: "killOperation" } as const;
    if (principal.type === "node") throw forbidden(caller, need);
    const operation = [...this.#registry.snapshot().keys()].find((each) => each.id === id);
    if (operation === undefined) return false;
    const isOwn = isSameAccount(operation.asker.principal, principal);
    if (!isOwn && !this.#access.authorise(principal, need)) throw forbidden(caller, need);
    this.#registry.kill([operation], principal);
    return true;
  }

  #connections(request: RequestOf<"connections">, viewer: Principal): ConnectionList {
    const isShown = this.#filterOf(request, viewer);
    const nowMs = this.#registry.clock.monotonicMs();
    const byPrincipal = Map.groupBy(
      this.#registry.snapshot().keys(),
      ({ asker }) => asker.principal,
    );
    const shown = this.#registry.connections().filter(({ caller }) => isShown(caller));
    const connections = shown.slice(0, CONNECTIONS_MAX).map(({ caller, sinceMs }) =>
      Object.assign(describeCaller(caller), {
        database: caller.database === "" ? undefined : caller.database,
        ageMs: Math.floor(nowMs - sinceMs),
        operationCount: byPrincipal.get(caller.principal)?.length ?? 0,
      }),
    );
    return { node: this.#nodeName(), connections, omittedCount: shown.length - connections.length };
  }

  #filterOf(
    { of }: RequestOf<"operations" | "connections">,
    viewer: Principal,
  ): (asker: Asker) => boolean {
    const isOfAll =
      of === "all" ||
      (of === "allowed" && this.#access.authorise(viewer, { operation: "operations" }));
    return ({ principal }) => isOfAll || isSameAccount(principal, viewer);
  }
}

function isSameAccount(a: Principal, b: Principal): boolean {
  return a.type === b.type && a.name === b.name && a.keyId === b.keyId;
}

function describeSubject(
  subject: Subject,
): Partial<RequestText> & Pick<OperationDescription, "command"> {
  if (subject.type === "text") return subject.text;
  if (subject.type === "request") return textOfRequest(subject.request);
  if (subject.type === "transaction") return {};
  const { collection, members, query } = subject.command.describe();
  return { ...textOf(subject.command.name, collection, query), command: members };
}

function describeCaller({ principal, client, origin }: Asker): CallerDescription {
  const { connection, type: accountType, name, address } = principal;
  const host = address.includes(":") ? `[${address}]` : address;
  return {
    connection,
    protocol: origin?.protocol ?? "kvs",
    accountType,
    account: shortName(name),
    address: origin?.port === undefined ? address : `${host}:${origin.port}`,
    client: shortName(client),
    appName: origin?.appName,
  };
}

function describeWait(
  { wait, holder }: Blockage,
  nowMs: number,
  showsKey: boolean,
): LockWaitDescription {
  return {
    holder: wait.holder.id,
    operation: holder?.id,
    waitedMs: Math.floor(nowMs - wait.sinceMs),
    key: showsKey ? shortName(wait.describeKey()) : undefined,
  };
}

/** `currentOp`, `$currentOp`, `killOp` and `top`, from the node's registry of operations. */
import {
  type DocumentObject,
  type DocumentValue,
  decodeExact,
  entriesOf,
} from "@kvs/codec/internal";
import { type KvsError, isKvsError } from "@kvs/env";
import {
  type CallerDescription,
  type GatewayCommand,
  type OperationDescription,
  type RequestOf,
  protocolError,
} from "@kvs/protocol/internal";
import type { Command, CommandBody, Reply, Scope } from "../command.ts";
import { memberOf } from "../hello.ts";
import { requireAdmin } from "./catalog.ts";
import { mongoError } from "./errors.ts";
import { figuresOfUsage } from "./latencies.ts";
import { membersOf, numberIn } from "./members.ts";
import { matching, optionsOfStage, requestOver, withoutUndefined } from "./query.ts";

/** Lists of writes are not among them: it would take converting a whole list to learn its length. */
const QUERY_MEMBERS = ["filter", "query", "sort", "pipeline", "indexes", "comment"];
/** Longer and deeper members are left out. */
const SHOWN_BYTES_MAX = 1024;
const SHOWN_DEPTH_MAX = 32;
const STAGE_MEMBERS: ReadonlySet<string> = new Set(
  "allUsers localOps truncateOps idleConnections idleCursors idleSessions backtrace targetAllNodes".split(
    " ",
  ),
);
const OPS: ReadonlyMap<string | undefined, string> = new Map([
  ["find", "query"],
  ["getMore", "getmore"],
  ["insert", "insert"],
  ["update", "update"],
  ["modify", "update"],
  ["delete", "remove"],
  ["remove", "remove"],
]);

/** What a list has beside the operations that are at work. */
interface Wanted {
  readonly isOfAll: boolean;
  readonly idleConnections: boolean;
  readonly idleCursors: boolean;
  readonly idleSessions: boolean;
}

/** A command as the registry of operations knows it. */
export class TrackedCommand implements GatewayCommand {
  readonly name: string;
  readonly database: string;
  readonly #body: CommandBody;

  constructor(name: string, database: string, body: CommandBody) {
    this.name = name;
    this.database = database;
    this.#body = body;
  }

  describe(): ReturnType<GatewayCommand["describe"]> {
    const { name, database } = this;
    const members = shortMembers(this.#body, [name, "collection", ...QUERY_MEMBERS]);
    const collection = members[name === "getMore" ? "collection" : name];
    return {
      collection: typeof collection === "string" ? collection : undefined,
      members: { ...members, $db: database },
      query: Object.fromEntries(
        entriesOf(members).filter(([each]) => QUERY_MEMBERS.includes(each)),
      ),
    };
  }
}

/** A member that cannot be converted fails its own command, and must not fail a list of commands. */
export function shortMembers(body: CommandBody, names: readonly string[]): DocumentObject {
  const members: [string, DocumentValue][] = [];
  for (const name of names) {
    try {
      const bytes = body.stored(name);
      if (bytes === undefined || bytes.length > SHOWN_BYTES_MAX) continue;
      const value = decodeExact(bytes.slice(), { depthMax: SHOWN_DEPTH_MAX });
      // A `bulkWrite` has the values of any database, which the right to read that of the `explain` does not cover.
      if (name !== "explain" || memberOf(value, "bulkWrite") === undefined)
        members.push([name, value]);
    } catch (error) {
      if (!isKvsError(error)) throw error;
    }
  }
  return Object.fromEntries(members);
}

/** What MongoDB's lists call the kind of a command. */
export function opOf(name: string | undefined): string {
  return OPS.get(name) ?? "command";
}

/** The error of a command that was killed. Its cursor or its time limit may have noticed that first, and named another cause. */
export function asKilled({ kill }: Command, error: KvsError): KvsError {
  const isOfStop = isKvsError(error, "CANCELED", "MONGODB_REFUSED", "DEADLINE_EXCEEDED");
  if (kill?.aborted !== true || !isOfStop) return error;
  if (isKvsError(kill.reason, "DEADLINE_EXCEEDED")) return error; // its maxTimeMS is over
  if (error.outcome === "none") return kill.reason as KvsError;
  return protocolError("OPERATION_KILLED", "the operation was killed", { outcome: error.outcome });
}

/** @param general The members that any command may have. All others are a filter. */
export async function currentOp(
  command: Command,
  scope: Scope,
  general: readonly string[],
): Promise<Reply> {
  requireAdmin(command);
  const members = membersOf(command);
  const all = await describeAll(scope, {
    isOfAll: members.flag("$ownOps") !== true,
    idleConnections: members.flag("$all") === true,
    idleCursors: false,
    idleSessions: true,
  });
  const conditions = members.names
    .slice(1)
    .filter((name) => !general.includes(name) && name !== "$all" && name !== "$ownOps");
  if (conditions.length === 0) return { inprog: all };
  const $match = new Map(conditions.map((name) => [name, members.value(name) ?? null]));
  return { inprog: await matching(command, scope, all, $match) };
}

/** The request for a pipeline that begins with `$currentOp`. */
export async function currentOpRequest(
  command: Command,
  scope: Scope,
): Promise<RequestOf<"aggregate">> {
  if (command.database !== "admin" || typeof membersOf(command).value(command.name) === "string")
    throw mongoError(
      "InvalidNamespace",
      "$currentOp must be run against the admin database with {aggregate: 1}",
    );
  const options = optionsOfStage(command, "$currentOp").only(STAGE_MEMBERS);
  const all = await describeAll(scope, {
    isOfAll: options.flag("allUsers") === true,
    idleConnections: options.flag("idleConnections") === true,
    idleCursors: options.flag("idleCursors") === true,
    idleSessions: options.flag("idleSessions") !== false,
  });
  return { ...requestOver(command, all), isOverAnswer: true };
}

/** As in MongoDB, the answer does not say whether there was such an operation. */
export async function killOp(command: Command, { executor, context }: Scope): Promise<Reply> {
  requireAdmin(command);
  const given = membersOf(command).value("op");
  if (given === undefined)
    throw mongoError("NoSuchKey", 'killOp requires the field "op", an opid from currentOp');
  const id = numberIn(given);
  if (id === undefined)
    throw mongoError("TypeMismatch", '"op" must be a number (an opid from currentOp)');
  if (!Number.isSafeInteger(id)) throw mongoError("BadValue", '"op" must be an integer');
  if (id > 0) await executor.execute({ type: "killOperation", id }, context);
  return { info: "attempting to kill op" };
}

export async function top(command: Command, { executor, context }: Scope): Promise<Reply> {
  requireAdmin(command);
  const { collections } = await executor.execute({ type: "top" }, context);
  const totals = new Map<string, unknown>([["note", "all times in microseconds"]]);
  for (const { database, collection, ...usage } of collections) {
    const { total, queries, steps, inserts, updates, deletes, other } = usage;
    totals.set(`${database}.${collection}`, {
      total: figuresOfUsage(total),
      readLock: figuresOfUsage(queries, steps),
      writeLock: figuresOfUsage(inserts, updates, deletes),
      queries: figuresOfUsage(queries),
      getmore: figuresOfUsage(steps),
      insert: figuresOfUsage(inserts),
      update: figuresOfUsage(updates),
      remove: figuresOfUsage(deletes),
      commands: figuresOfUsage(other),
    });
  }
  return { totals };
}

async function describeAll(
  { executor, context }: Scope,
  wanted: Wanted,
): Promise<DocumentObject[]> {
  const of = wanted.isOfAll ? "all" : "own";
  const { node, operations } = await executor.execute({ type: "operations", of }, context);
  const requests = operations.filter(({ type }) => type === "request");
  const inUse = new Set(requests.map(({ transaction }) => transaction));
  const isShown = ({ type, isActive, protocol, transaction }: OperationDescription): boolean => {
    // A request stands for its transaction, and a `getMore` for its cursor.
    if (type === "transaction") return isActive ? !inUse.has(transaction) : wanted.idleSessions;
    return type !== "cursor" || (isActive ? protocol !== "mongodb" : wanted.idleCursors);
  };
  const all = operations.filter(isShown).map((operation) => describe(operation, node));
  if (!wanted.idleConnections) return all;
  const { connections } = await executor.execute({ type: "connections", of }, context);
  const busy = new Set(operations.filter(({ isActive }) => isActive).map((op) => op.connection));
  for (const each of connections) {
    if (!busy.has(each.connection))
      all.push({ type: "op", ...callerOf(each, node), active: false });
  }
  return all;
}

function describe(operation: OperationDescription, node: string): DocumentObject {
  const {
    id,
    type,
    name,
    isActive,
    ageMs,
    database = "",
    collection,
    transaction,
    waitsFor,
  } = operation;
  const idleType = type === "cursor" ? "idleCursor" : "idleSession";
  return {
    type: isActive ? "op" : idleType,
    ...callerOf(operation, node),
    active: isActive,
    opid: id,
    secs_running: BigInt(Math.floor(ageMs / 1000)),
    microsecs_running: BigInt(ageMs * 1000),
    op: isActive ? opOf(name) : "none",
    ...(type !== "transaction" && { ns: `${database}.${collection ?? "$cmd"}` }),
    command: (operation.command as DocumentObject | undefined) ?? commandOf(operation),
    waitingForLock: waitsFor !== undefined,
    ...(waitsFor && {
      waitingFor: withoutUndefined({
        opid: waitsFor.operation,
        holder: waitsFor.holder,
        key: waitsFor.key,
      }),
    }),
    ...(transaction !== undefined && { transaction: { id: transaction } }),
    ...(operation.isKilled && { killPending: true }),
  };
}

/** For another protocol's request, and for a viewer who may not see the values. MongoDB cuts a long command in this way. */
function commandOf({
  name,
  database,
  collection,
  query,
  shape,
}: OperationDescription): DocumentObject {
  if (name === undefined) return {};
  return withoutUndefined({ [name]: collection ?? 1, $truncated: query ?? shape, $db: database });
}

function callerOf(caller: CallerDescription, node: string): DocumentObject {
  const { connection, protocol, address, account, client } = caller;
  return withoutUndefined({
    host: node,
    desc: `conn${connection}`,
    connectionId: connection,
    client: address,
    appName: protocol === "mongodb" ? caller.appName : client,
    effectiveUsers: account === "" ? undefined : [{ user: account, db: "admin" }],
  });
}

/** The commands under way on this node, for `currentOp` and `$currentOp`. */
import { type DocumentObject, type DocumentValue, decodeExact } from "@kvs/codec";
import { type Clock, FreshSet, isKvsError } from "@kvs/env";
import { Encoded, type RequestOf, aggregateRequest } from "@kvs/protocol";
import type { Command, Reply, Scope } from "../command.ts";
import { requireAdmin } from "./catalog.ts";
import { readWhole } from "./cursors.ts";
import { mongoError } from "./errors.ts";
import { membersOf } from "./members.ts";
import { optionsOfStage, requestOver } from "./query.ts";

/** Lists of writes are not among them: it would take converting a whole list to learn its length. */
const SHOWN_MEMBERS = ["filter", "query", "sort", "pipeline", "comment"];
/** Longer and deeper members are left out. */
const SHOWN_BYTES_MAX = 1024;
const SHOWN_DEPTH_MAX = 32;
/** The oldest are shown. So many are described within one turn. */
const OPERATIONS_MAX = 500;
const STAGE_MEMBERS: ReadonlySet<string> = new Set(
  "allUsers localOps truncateOps idleConnections idleCursors idleSessions".split(" "),
);
const OPS: ReadonlyMap<string, string> = new Map([
  ["find", "query"],
  ["getMore", "getmore"],
  ["insert", "insert"],
  ["update", "update"],
  ["delete", "remove"],
]);

interface Operation {
  readonly id: number;
  readonly command: Command;
  readonly startedMs: number;
}

export class Operations {
  readonly #clock: Clock;
  readonly #running = new FreshSet<Operation>();
  #lastId = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Lists a command until its answer is there. */
  track(command: Command, answer: Reply | Promise<Reply>): Reply | Promise<Reply> {
    if (!(answer instanceof Promise)) return answer;
    const operation = { id: ++this.#lastId, command, startedMs: this.#clock.monotonicMs() };
    const end = (): boolean => this.#running.delete(operation);
    this.#running.add(operation);
    answer.then(end, end);
    return answer;
  }

  /** @param general The members that any command may have. All others are a filter. */
  async currentOp(command: Command, scope: Scope, general: readonly string[]): Promise<Reply> {
    requireAdmin(command);
    const members = membersOf(command);
    members.refuse("$all");
    const all = await this.#describe(command, scope, members.flag("$ownOps") !== true);
    const conditions = members.names
      .slice(1)
      .filter((name) => !general.includes(name) && name !== "$all" && name !== "$ownOps");
    if (conditions.length === 0) return { inprog: all };
    const $match = new Map(conditions.map((name) => [name, members.value(name) ?? null]));
    const pipeline = [{ $documents: { $literal: all } }, { $match }];
    const request = aggregateRequest("", { pipeline }) as RequestOf<"aggregate">;
    const found = await readWhole(await scope.executor.execute(request, scope.context), command);
    return { inprog: found.map(({ data }) => new Encoded(data)) };
  }

  /** The request for a pipeline that begins with `$currentOp`. */
  async request(command: Command, scope: Scope): Promise<RequestOf<"aggregate">> {
    if (command.database !== "admin" || typeof membersOf(command).value(command.name) === "string")
      throw mongoError("InvalidNamespace", "$currentOp needs the database admin, and aggregate: 1");
    const options = optionsOfStage(command, "$currentOp").only(STAGE_MEMBERS);
    options.refuse("idleConnections", "idleCursors", "idleSessions");
    const isOfAll = options.flag("allUsers") === true;
    return requestOver(command, await this.#describe(command, scope, isOfAll));
  }

  async #describe({ owner }: Command, scope: Scope, isOfAll: boolean): Promise<DocumentObject[]> {
    // Filters show data of every database. This request changes nothing, and passes only for an admin of the server.
    if (isOfAll) await scope.executor.execute({ type: "inDoubt" }, scope.context);
    const nowMs = this.#clock.monotonicMs();
    const shown = [...this.#running].filter(({ command }) => isOfAll || command.owner === owner);
    return shown.slice(0, OPERATIONS_MAX).map((operation) => describe(operation, nowMs));
  }
}

function describe({ id, command, startedMs }: Operation, nowMs: number): DocumentObject {
  const { name, database } = command;
  const members = new Map<string, DocumentValue>();
  for (const each of [name, "collection", ...SHOWN_MEMBERS]) {
    const value = shortMember(command, each);
    if (value !== undefined) members.set(each, value);
  }
  const collection = members.get(name === "getMore" ? "collection" : name);
  return {
    type: "op",
    active: true,
    opid: id,
    secs_running: BigInt(Math.floor((nowMs - startedMs) / 1000)),
    microsecs_running: BigInt(Math.floor((nowMs - startedMs) * 1000)),
    op: OPS.get(name) ?? "command",
    ns: `${database}.${typeof collection === "string" ? collection : "$cmd"}`,
    command: members.set("$db", database),
  };
}

/** One that cannot be converted fails its own command, and must not fail this one. */
function shortMember({ body }: Command, name: string): DocumentValue | undefined {
  try {
    const bytes = body.stored(name);
    const isShort = bytes !== undefined && bytes.length <= SHOWN_BYTES_MAX;
    return isShort ? decodeExact(bytes, { depthMax: SHOWN_DEPTH_MAX }) : undefined;
  } catch (error) {
    if (!isKvsError(error)) throw error;
    return undefined;
  }
}

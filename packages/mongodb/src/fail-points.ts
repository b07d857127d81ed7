/**
 * `configureFailPoint`, with which people test how their programs meet failures. A gateway has it only if it is asked to.
 *
 * | fail point | meets | and |
 * |---|---|---|
 * | `failCommand` | the commands that it lists | delays them, hangs up or fails in their place, or adds a `writeConcernError` |
 * | `onPrimaryTransactionalWrite` | retryable writes | hangs up after the commit, or fails in its place |
 * | `failGetMoreAfterCursorCheckout` | `getMore` | ends the cursor, and hangs up or fails |
 *
 * 1. Fail points hold for all connections to this node, so only an administrator of the server sets them.
 * 2. Nothing makes `configureFailPoint` itself fail.
 *
 * Source: "Server Fail Points" in unified-test-format.md of mongodb/specifications.
 */
import { type DocumentValue, encodeBase64, entriesOf, isDocument } from "@kvs/codec/internal";
import { type Environment, quote, sleep } from "@kvs/env/internal";
import type { GatewayClient } from "@kvs/protocol";
import type { Command, Reply } from "./command.ts";
import { requireAdmin } from "./commands/catalog.ts";
import { errorReply, mongoError, numberedError } from "./commands/errors.ts";
import type { Handlers } from "./commands/handlers.ts";
import { Members, membersOf, numberIn } from "./commands/members.ts";
import { labelsOf, numberingOf } from "./sessions/numbering.ts";

/** The members of each fail point's `data`. */
const DATA: ReadonlyMap<string, string> = new Map([
  [
    "failCommand",
    "failCommands appName namespace blockConnection blockTimeMS closeConnection errorCode errorLabels writeConcernError",
  ],
  ["onPrimaryTransactionalWrite", "closeConnection failBeforeCommitExceptionCode"],
  ["failGetMoreAfterCursorCheckout", "closeConnection errorCode"],
]);
/** Each command looks through the lists in `data`. */
const DATA_BYTES_MAX: number = 16 << 10;
/** A blocked command keeps its memory, and a server that closes waits for it. */
const BLOCK_MS_MAX = 600_000;
/** Sessions whose last interrupted write is remembered. */
const INTERRUPTED_MAX = 1000;
/** The codes of a node that does not lead. MongoDB gives them with its `topologyVersion`. */
const NOT_PRIMARY: ReadonlySet<unknown> = new Set([189, 10_107, 11_602, 13_435, 13_436]);

/** Who has sent a command. */
export interface Sender {
  readonly client: GatewayClient;
  /** As its greeting said. */
  readonly appName: unknown;
  readonly topologyVersion: Reply;
}

type Execute = () => Promise<Reply>;

export class FailPoints {
  readonly #environment: Environment;
  readonly #handlers: Handlers;
  readonly #points = new Map<string, FailPoint>();
  /** The numbers of writes whose answers were withheld, by session. Their copies write nothing, and so pass. */
  readonly #interrupted = new Map<string, number>();

  constructor(environment: Environment, handlers: Handlers) {
    this.#environment = environment;
    this.#handlers = handlers;
  }

  /** Answers a command, by `execute` unless a fail point says otherwise. */
  async run(command: Command, sender: Sender, execute: Execute): Promise<Reply> {
    if (command.name === "configureFailPoint") return this.#configure(command, sender.client);
    const data = this.#enter("failCommand", (given) => isMeant(given, command, sender));
    if (data === undefined) return this.#runFurther(command, sender, execute);
    if (data.blockMs !== undefined) await this.#block(command, data.blockMs);
    // As in MongoDB, it is not known here whether the cursor is that of a change stream.
    const isOfCursor = command.name === "getMore" && !command.body.names.includes("txnNumber");
    const failed = fail(
      command,
      sender,
      isOfCursor ? { ...data, labels: data.labels ?? [] } : data,
    );
    if (failed !== undefined) return failed;
    const reply = await this.#runFurther(command, sender, execute);
    const { writeConcernError } = data;
    if (writeConcernError === undefined) return reply;
    const code = numberIn(writeConcernError.get("code") ?? null);
    const labels = data.labels ?? reply["errorLabels"] ?? labelsOf(command, code, true);
    return { ...reply, writeConcernError, errorLabels: unlessEmpty(labels as string[]) };
  }

  async #runGetMore(command: Command, sender: Sender, execute: Execute): Promise<Reply> {
    const { cursors } = this.#handlers;
    const data = this.#enter("failGetMoreAfterCursorCheckout", () => cursors.has(command));
    if (data === undefined) return execute();
    await cursors.end(command);
    return fail(command, sender, { ...data, code: data.code ?? 1 })!;
  }

  async #runFurther(command: Command, sender: Sender, execute: Execute): Promise<Reply> {
    if (command.name === "getMore") return this.#runGetMore(command, sender, execute);
    const isWrite = this.#handlers.find(command.name)?.isRetryable === true;
    const write = isWrite ? numberingOf(command) : undefined;
    if (write?.type !== "write") return execute();
    const session = encodeBase64(write.session);
    const isNew = (): boolean => this.#interrupted.get(session) !== write.number;
    const data = this.#enter("onPrimaryTransactionalWrite", isNew);
    if (data === undefined) return execute();
    const failing = { ...data, closes: data.closes ?? true };
    if (data.code !== undefined) return fail(command, sender, failing)!;
    const reply = await execute();
    if (this.#interrupted.size === INTERRUPTED_MAX) this.#interrupted.clear();
    this.#interrupted.set(session, write.number);
    return fail(command, sender, failing) ?? reply;
  }

  #configure(command: Command, client: GatewayClient): Reply {
    requireAdmin(command);
    if (!client.isAdministrator)
      throw mongoError(
        "Unauthorized",
        `${command.name} requires the "admin" role on all databases`,
      );
    const members = membersOf(command);
    const name = members.text(command.name) ?? members.missing(command.name);
    const known = DATA.get(name);
    if (known === undefined) {
      const message = `unknown fail point ${quote(name)}; KVS supports ${[...DATA.keys()].join(", ")}`;
      throw mongoError("FailPointSetFailed", message);
    }
    const count = this.#points.get(name)?.count ?? 0;
    const mode = modeOf(members);
    this.#points.set(name, { ...mode, count, data: dataOf(members, known) });
    const fields = { connection: client.id, failPoint: name, isOn: mode.times > 0 };
    this.#environment.trace.event("info", "mongodb", "a fail point was configured", fields);
    return { count };
  }

  /** The data of a fail point, if it acts on this command. */
  #enter(name: string, applies: (data: FailData) => boolean): FailData | undefined {
    const point = this.#points.get(name);
    if (point === undefined || point.times === 0 || !applies(point.data)) return undefined;
    if (point.skip-- > 0 || !this.#environment.random.chance(point.chance)) return undefined;
    point.times--;
    point.count++;
    return point.data;
  }

  /** @throws {KvsError} `MaxTimeMSExpired`; `CANCELED` if the client has gone. */
  async #block(command: Command, blockMs: number): Promise<void> {
    const limitMs = this.#handlers.awaitsChanges(command)
      ? 0
      : (membersOf(command).integer("maxTimeMS") ?? 0);
    const isTooLong = limitMs > 0 && limitMs <= blockMs;
    await sleep(this.#environment.clock, isTooLong ? limitMs : blockMs, command.signal);
    if (isTooLong)
      throw mongoError("MaxTimeMSExpired", `operation exceeded time limit of ${limitMs} ms`);
  }
}

interface Mode {
  /** How often it acts from now on. */
  times: number;
  /** Commands that it lets pass first. */
  skip: number;
  readonly chance: number;
}

interface FailPoint extends Mode {
  /** How often it has acted. */
  count: number;
  readonly data: FailData;
}

interface FailData {
  readonly commands?: readonly string[] | undefined;
  readonly appName?: string | undefined;
  readonly namespace?: string | undefined;
  readonly blockMs?: number | undefined;
  readonly closes?: boolean | undefined;
  readonly code?: number | undefined;
  /** In place of those that belong to the code. */
  readonly labels?: readonly string[] | undefined;
  readonly writeConcernError?: ReadonlyMap<string, DocumentValue> | undefined;
}

function modeOf(members: Members): Mode {
  const always = { times: Infinity, skip: 0, chance: 1 };
  const mode = members.value("mode") ?? members.missing("mode");
  if (mode === "alwaysOn") return always;
  if (mode === "off") return { ...always, times: 0 };
  const given = Members.within(members.stored("mode")!, 'a mode other than "alwaysOn" and "off"');
  const [times, skip] = [given.integer("times"), given.integer("skip")];
  if (times !== undefined) return { ...always, times };
  if (skip !== undefined) return { ...always, skip };
  const chance = numberIn(given.value("activationProbability") ?? null);
  if (chance !== undefined && chance >= 0 && chance <= 1) return { ...always, chance };
  const modes = '"alwaysOn", "off", {times: n}, {skip: n} or {activationProbability: 0 to 1}';
  throw mongoError("BadValue", `the mode of a fail point must be ${modes}`);
}

function dataOf(members: Members, known: string): FailData {
  const bytes = members.document("data");
  if (bytes === undefined) return {};
  if (bytes.length > DATA_BYTES_MAX)
    throw mongoError(
      "BadValue",
      `the "data" of a fail point must not exceed ${DATA_BYTES_MAX} bytes`,
    );
  const data = Members.within(bytes, "data").only(new Set(known.split(" ")));
  const isBlocking = data.flag("blockConnection") === true;
  const blockMs = isBlocking ? (data.integer("blockTimeMS") ?? data.missing("blockTimeMS")) : 0;
  if (blockMs > BLOCK_MS_MAX)
    throw mongoError("BadValue", `blockTimeMS must be at most ${BLOCK_MS_MAX}`);
  const concern = data.document("writeConcernError") && data.value("writeConcernError");
  return {
    commands: textsIn(data, "failCommands"),
    appName: data.text("appName"),
    namespace: data.text("namespace"),
    blockMs: isBlocking ? blockMs : undefined,
    closes: data.flag("closeConnection"),
    code: data.integer("errorCode", 1) ?? data.integer("failBeforeCommitExceptionCode", 1),
    labels: textsIn(data, "errorLabels"),
    writeConcernError: isDocument(concern) ? new Map(entriesOf(concern)) : undefined,
  };
}

function textsIn(data: Members, name: string): readonly string[] | undefined {
  const list = (data.array(name) && data.value(name)) as readonly unknown[] | undefined;
  if (list === undefined || list.every((each) => typeof each === "string")) return list;
  throw mongoError("TypeMismatch", `data.${name} must contain only strings`);
}

function isMeant(data: FailData, command: Command, { appName }: Sender): boolean {
  const name = command.name.toLowerCase(); // as `isMaster` and `ismaster`
  if (data.commands?.some((each) => each.toLowerCase() === name) !== true) return false;
  if (data.appName !== undefined && data.appName !== appName) return false;
  if (data.namespace === undefined) return true;
  const collection = membersOf(command).value(name === "getmore" ? "collection" : command.name);
  const suffix = typeof collection === "string" ? `.${collection}` : "";
  return data.namespace === command.database + suffix;
}

/** Hangs up, or gives an error; `undefined` if the data ask for neither. */
function fail(command: Command, sender: Sender, data: FailData): Reply | undefined {
  const { closes = false, code = closes ? 1 : undefined } = data;
  if (code === undefined) return undefined;
  const error = numberedError(code, "Failing command via a fail point; see configureFailPoint");
  if (closes) sender.client.end(error);
  return {
    ...errorReply(error),
    errorLabels: unlessEmpty(data.labels ?? labelsOf(command, code)),
    topologyVersion: NOT_PRIMARY.has(code) ? sender.topologyVersion : undefined,
  };
}

function unlessEmpty(labels: readonly string[]): readonly string[] | undefined {
  return labels.length > 0 ? labels : undefined;
}

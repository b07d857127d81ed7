/**
 * One connection of a driver: it reads a message, answers it, and reads the next.
 *
 * 1. The first message is short, and so is each before a login. HTTP and TLS read as long messages, and end the connection.
 * 2. Before a login only the commands of `OWN` are answered, `ping` and `buildInfo`. None of them reaches a database.
 * 3. Once the client has gone, its command is cancelled. Commands that want no answer are still executed: drivers hang up
 *    right after them.
 * 4. Greetings and logins are never answered compressed, which would let lengths tell of secrets.
 * 5. They are short after a login, too: no rate holds for them, and a `hello` keeps its memory for as long as it waits.
 */
import { concatBytes } from "@kvs/codec/internal";
import {
  AssertionFailure,
  CancelSource,
  type Environment,
  type Soon,
  TurnBudget,
  eitherSignal,
  isKvsError,
} from "@kvs/env/internal";
import {
  type GatewayClient,
  type GatewayCommandKind,
  type GatewayOperation,
  checkDatabaseName,
  toKvsError,
} from "@kvs/protocol/internal";
import type { Command, CommandBody, Reply } from "./command.ts";
import { batchIn } from "./commands/cursors.ts";
import { errorReply, mongoError } from "./commands/errors.ts";
import type { Handlers } from "./commands/handlers.ts";
import { TrackedCommand } from "./commands/operations.ts";
import { buildInfo } from "./commands/server-facts.ts";
import type { Arrival } from "./commands/stream-starts.ts";
import type { CommitDelay } from "./commit-delay.ts";
import type { FailPoints, Sender } from "./fail-points.ts";
import { type Topology, memberOf } from "./hello.ts";
import { Login, SCRAM } from "./login.ts";
import { STATE_CHANGES, failure } from "./sessions/numbering.ts";
import type { Sessions } from "./sessions/sessions.ts";
import { MESSAGE_MAX_BYTES, readInt32 } from "./wire/bson-element.ts";
import { messageError } from "./wire/message-body.ts";
import {
  MessageReader,
  type Request,
  commonCompressors,
  readRequest,
  writeReply,
  HEAD_BYTES,
  longestForm,
} from "./wire/message.ts";

/** What all connections of a gateway share. */
export interface GatewayDependencies {
  readonly environment: Environment;
  readonly handlers: Handlers;
  readonly sessions: Sessions;
  readonly commitDelay: CommitDelay;
  /** Absent unless the gateway takes commands for tests. */
  readonly failPoints: FailPoints | undefined;
  /** As the cluster is now. */
  readonly topology: () => Topology;
}

/** The commands that a connection answers itself. They need no login. */
export const OWN: ReadonlySet<string> = new Set([
  "hello",
  "isMaster",
  "ismaster",
  "saslStart",
  "saslContinue",
  "authenticate",
  "logout",
  "connectionStatus",
  "whatsmyuri",
]);
const HELLOS: ReadonlySet<string> = new Set(["hello", "isMaster", "ismaster"]);
/** The Java driver up to 4.2 sends one of these before it logs in. */
const BUILD_INFOS: ReadonlySet<string> = new Set(["buildInfo", "buildinfo"]);
/** The commands that MongoDB accepts as OP_QUERY. The C# driver always logs in that way. */
const LEGACY: ReadonlySet<string> = new Set([
  ...HELLOS,
  ...BUILD_INFOS,
  "saslStart",
  "saslContinue",
  "authenticate",
]);

/** All other commands are `work`. */
const KINDS: ReadonlyMap<string, GatewayCommandKind> = new Map([
  ["getMore", "step"],
  ["commitTransaction", "commit"],
  ["abortTransaction", "release"],
  ["endSessions", "release"],
  ["killCursors", "release"],
]);

/** A greeting has at most 1 KB about its client, and the first step of a login. */
const SHORT_MESSAGE_BYTES: number = 16 << 10;
const SOFTWARE_CHARACTERS_MAX = 128;
/** No database has a longer name. A session remembers that of its transaction, even if it could not be opened. */
const DATABASE_CHARACTERS_MAX = 64;

export class Connection {
  readonly #deps: GatewayDependencies;
  readonly #client: GatewayClient;
  readonly #login: Login;
  readonly #turns: TurnBudget;
  readonly #reader = new MessageReader();
  readonly #arrival: Arrival = { newUntilMs: 0, hasCreated: false };
  #hasSpoken = false;
  /** Whether all that it has sent belongs to a handshake. */
  #isNew = true;
  #appName: unknown;
  /** When it finished its last command. */
  #finishedMs = Infinity;

  constructor(deps: GatewayDependencies, client: GatewayClient) {
    this.#deps = deps;
    this.#client = client;
    this.#login = new Login(client);
    this.#turns = TurnBudget.of(deps.environment.clock);
  }

  /** Resolves when the connection is over. It rejects only for a bug. */
  async serve(): Promise<void> {
    this.#deps.handlers.starts.noteNew(this.#arrival);
    try {
      while (await this.#serveOne()) this.#hasSpoken = true;
    } catch (error) {
      if (error instanceof AssertionFailure) throw error;
      this.#client.end(toKvsError(error, "none"));
    } finally {
      this.#settle();
    }
  }

  /**
   * Returns whether more may follow. It is a function of its own because a loop keeps its variables while it waits, and
   * each idle connection would keep its last message.
   */
  async #serveOne(): Promise<boolean> {
    const { environment, handlers } = this.#deps;
    const client = this.#client;
    const first = await client.peek(4);
    if (first === undefined) return false;
    const isKnown = this.#hasSpoken && !client.isStranger;
    this.#reader.maxBytes = isKnown ? MESSAGE_MAX_BYTES : SHORT_MESSAGE_BYTES;
    const bytes = isShortAndWhole(first) ? client.take(first.length) : await this.#read(first);
    if (bytes === undefined) return false;
    handlers.status.countReceived(bytes.length);
    const turn = this.#turns.begin();
    if (turn !== undefined) await turn;
    const reading = readRequest(environment, bytes, this.#reader.maxBytes);
    const request = reading instanceof Promise ? await reading : reading;
    if (request.wantsAnswer && client.signal.aborted) return false;
    await this.#handle(request);
    return true;
  }

  /**
   * The message that begins with these unread bytes, with its memory; `undefined` at the end.
   *
   * @throws {KvsError} `MONGODB_MESSAGE`, `MEMORY_LIMIT`.
   */
  async #read(first: Uint8Array): Promise<Uint8Array | undefined> {
    const [client, reader] = [this.#client, this.#reader];
    const length = readInt32(first, 0);
    const isAllowed = length >= HEAD_BYTES && length <= reader.maxBytes;
    const head = isAllowed && first.length < HEAD_BYTES ? await client.peek(HEAD_BYTES) : first;
    if (head === undefined) return undefined;
    reader.push(client.take(Math.max(4, length)));
    let message = reader.next();
    const reserving = isAllowed ? client.reserve(longestForm(head, reader.maxBytes)) : undefined;
    if (reserving !== undefined) await reserving;
    while (message === undefined && (await client.peek(1)) !== undefined) {
      reader.push(client.take(length - reader.bufferedBytes));
      message = reader.next();
    }
    return message;
  }

  async #handle(sent: Request): Promise<void> {
    const name = sent.body.names[0] ?? "";
    const isOwn =
      OWN.has(name) || (this.#client.isStranger && (name === "ping" || BUILD_INFOS.has(name)));
    const request = isOwn ? asOwn(sent) : sent;
    const reply = await this.#execute(request, name, isOwn);
    const sending = request.wantsAnswer ? this.#send(request, this.#withVersion(reply)) : undefined;
    if (sending !== undefined) await sending;
    this.#finishedMs = this.#deps.environment.clock.monotonicMs();
    if (this.#isNew) this.#deps.handlers.starts.noteNew(this.#arrival);
    const isKnown = isOwn || this.#deps.handlers.find(name) !== undefined || KINDS.has(name);
    this.#client.finish(isKnown ? name : "other", reply["ok"] === 0);
  }

  async #execute(request: Request, name: string, isOwn: boolean): Promise<Reply> {
    let operation: GatewayOperation | undefined;
    try {
      const waiting = this.#client.begin(isOwn ? "greeting" : (KINDS.get(name) ?? "work"));
      if (waiting !== undefined) await waiting;
      checkRequest(request, name);
      const { failPoints, handlers } = this.#deps;
      handlers.status.countCommand(name, request.body);
      operation = this.#track(request, name, isOwn);
      const command = this.#commandOf(request, name, operation);
      if (!isOwn || (this.#hasSpoken && HELLOS.has(name))) this.#settle();
      const run = (): Soon<Reply> =>
        isOwn ? this.#answer(request, name) : this.#run(request, command);
      return await (failPoints?.run(command, this.#sender(command), async () => run()) ?? run());
    } catch (error) {
      if (error instanceof AssertionFailure) throw error;
      return this.#refusal(error, name, request.body);
    } finally {
      operation?.end();
    }
  }

  #run(request: Request, command: Command): Promise<Reply> {
    const { commitDelay, handlers, sessions } = this.#deps;
    const run = (): Promise<Reply> =>
      handlers.starts.run(this.#arrival, command, () => sessions.run(command));
    const mayWait = this.#mayShareCommit(request, command.name);
    const delay = mayWait ? commitDelay.wait(this.#finishedMs) : undefined;
    return delay === undefined ? run() : delay.then(() => this.#turns.begin()?.then(run) ?? run());
  }

  /** Whether it is a short write with a commit of its own. Writes that want no answer follow each other without a pause. */
  #mayShareCommit({ body, wantsAnswer, plainBytes }: Request, name: string): boolean {
    if (this.#deps.handlers.find(name)?.access !== "write") return false;
    return wantsAnswer && plainBytes <= SHORT_MESSAGE_BYTES && !body.names.includes("autocommit");
  }

  /** Commands that only describe the server are not listed among its operations. */
  #track({ database, body }: Request, name: string, isOwn: boolean): GatewayOperation | undefined {
    if (isOwn || this.#deps.handlers.find(name)?.access === "none") return undefined;
    return this.#client.track(new TrackedCommand(name, database, body));
  }

  #settle(): void {
    if (this.#isNew) this.#deps.handlers.starts.noteSettled(this.#arrival);
    this.#isNew = false;
  }

  #commandOf(
    { database, body, wantsAnswer }: Request,
    name: string,
    kill: GatewayOperation | undefined,
  ): Command {
    const client = this.#client;
    const lost = wantsAnswer ? client.signal : new CancelSource().signal;
    return {
      name,
      database,
      body,
      owner: client.owner,
      caller: client,
      signal: eitherSignal(lost, kill),
      kill,
      open: (named) => client.open(named),
    };
  }

  #sender({ name, body }: Command): Sender {
    if (HELLOS.has(name))
      this.#appName ??= memberOf(memberOf(body.value("client"), "application"), "name");
    const topologyVersion = this.#deps.topology().version;
    return { client: this.#client, appName: this.#appName, topologyVersion };
  }

  #refusal(error: unknown, name: string, body: CommandBody): Reply {
    if (!isKvsError(error)) {
      const fields = { command: name.slice(0, 100), error: String(error) };
      this.#deps.environment.trace.event(
        "error",
        "mongodb",
        "a command failed due to a bug",
        fields,
      );
      return errorReply(toKvsError(error, "unknown"));
    }
    return failure({ name, body }, error);
  }

  /**
   * A driver compares the version in an error about the node's state with that of its last `hello`. Without one, it would
   * forget a node whose change it knows already. A fail point decides on the version itself.
   */
  #withVersion(reply: Reply): Reply {
    if (!STATE_CHANGES.has(reply["code"]) || "topologyVersion" in reply) return reply;
    return { ...reply, topologyVersion: this.#deps.topology().version };
  }

  #send(request: Request, reply: Reply, moreToCome = false): Promise<void> | undefined {
    let bytes: Soon<Uint8Array> | Uint8Array[];
    try {
      bytes = writeReply(request, reply, { moreToCome });
    } catch (error) {
      if (!isKvsError(error)) throw error;
      bytes = writeReply(request, errorReply(error));
    }
    const batch = batchIn(reply);
    if (Array.isArray(bytes)) return this.#writePieces(bytes, () => batch?.release());
    batch?.release(); // `writeReply` has copied it
    return bytes instanceof Promise
      ? bytes.then((packed) => this.#write(packed))
      : this.#write(bytes);
  }

  #write(bytes: Uint8Array): Promise<void> | undefined {
    this.#deps.handlers.status.countSent(bytes.length);
    return this.#client.send(bytes);
  }

  #writePieces(pieces: readonly Uint8Array[], onSent: () => void): Promise<void> | undefined {
    if (this.#client.sendPieces === undefined) return this.#write(concatBytes(pieces));
    this.#deps.handlers.status.countSent(pieces.reduce((bytes, { length }) => bytes + length, 0));
    return this.#client.sendPieces(pieces, onSent);
  }

  #answer(request: Request, name: string): Soon<Reply> {
    const login = this.#login;
    const members = request.body.value.bind(request.body);
    if (HELLOS.has(name)) return this.#hello(request, name);
    if (name === "saslStart") return login.saslStart(members);
    if (name === "saslContinue") return login.saslContinue(members);
    if (name === "authenticate") return login.authenticate(members);
    if (name === "logout") return login.logout();
    if (name === "connectionStatus") return login.connectionStatus(members);
    if (BUILD_INFOS.has(name)) return buildInfo();
    const { host, port } = this.#client.remote;
    return name === "whatsmyuri" ? { you: `${host}:${port}` } : {};
  }

  /** If the client allows it, an awaitable `hello` is answered again and again, until the connection or the server ends. */
  async #hello(request: Request, name: string): Promise<Reply> {
    const { signal, id: connectionId } = this.#client;
    const awaited = this.#deps.topology().awaitedBy(request.body);
    const { starts, times } = this.#deps.handlers;
    const maxMessageSizeBytes = Math.min(MESSAGE_MAX_BYTES, this.#client.messageBytesMax);
    const more = { maxMessageSizeBytes, connectionId, ...(await this.#shakeHands(request.body)) };
    if (request.body.names.includes("lsid")) await starts.beforeHello(this.#client);
    if (awaited === undefined)
      return { ...this.#deps.topology().answer(name), ...times.ofHello(), ...more };
    for (let { counter } = awaited; ;) {
      await this.#deps.topology().untilChanged(counter, awaited.waitMs, signal);
      const topology = this.#deps.topology();
      const reply = { ...topology.answer(name), ...times.ofHello(), ...more };
      if (!request.allowsExhaust || !request.wantsAnswer || signal.aborted) return reply;
      counter = topology.counter;
      await this.#send(request, reply, true);
    }
  }

  /** Answers what only the first `hello` of a connection asks. */
  async #shakeHands(body: CommandBody): Promise<Reply> {
    const about = body.value("client");
    if (about !== undefined) {
      const names = ["application", "driver"].map((part) =>
        memberOf(memberOf(about, part), "name"),
      );
      const software = names.filter((each) => typeof each === "string").join(" ");
      this.#client.software = software.slice(0, SOFTWARE_CHARACTERS_MAX).toWellFormed();
      const [appName] = names;
      if (typeof appName === "string")
        this.#client.appName = appName.slice(0, SOFTWARE_CHARACTERS_MAX).toWellFormed();
    }
    const compression = commonCompressors(this.#deps.environment, body.value("compression"));
    const speculative = body.value("speculativeAuthenticate");
    return {
      ...(body.value("helloOk") === true && { helloOk: true }),
      ...(compression.length > 0 && { compression }),
      // The same for every name, so that it does not tell which users exist.
      ...(body.names.includes("saslSupportedMechs") && { saslSupportedMechs: [SCRAM] }),
      ...(speculative !== undefined && (await this.#login.speculate(speculative))),
    };
  }
}

/** Whether these bytes are exactly one message, which any client may send and which needs no memory of the budget. Most are. */
function isShortAndWhole(bytes: Uint8Array): boolean {
  const { length } = bytes;
  if (length < HEAD_BYTES || length !== readInt32(bytes, 0)) return false;
  return longestForm(bytes, MESSAGE_MAX_BYTES) <= SHORT_MESSAGE_BYTES;
}

/** Rules 4 and 5. @throws {KvsError} `MONGODB_MESSAGE`. */
function asOwn(sent: Request): Request {
  if (sent.plainBytes <= SHORT_MESSAGE_BYTES) return { ...sent, compressor: undefined };
  throw messageError(`a hello or login message must not exceed ${SHORT_MESSAGE_BYTES} bytes`);
}

/** @throws {KvsError} if the message is whole, and its command must not run. */
function checkRequest({ refusal, database, isLegacy }: Request, name: string): void {
  if (refusal !== undefined) throw refusal;
  if (database.length > DATABASE_CHARACTERS_MAX) checkDatabaseName(database);
  if (!isLegacy || LEGACY.has(name)) return;
  const message = "only handshake and login commands can be sent as OP_QUERY; upgrade the driver";
  throw mongoError("UnsupportedOpQueryCommand", message);
}

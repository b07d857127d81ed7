/**
 * One connection to a gateway's port: who it is, and whether its next command may begin.
 *
 * 1. A connection may stay without a login, as those do by which drivers watch a server. It may only greet then.
 * 2. Over a rate a command waits, because clients of other protocols do not repeat it.
 * 3. A connection ends when its account does, whether or not it has a database open.
 */
import {
  type ByteStream,
  type CancelSignal,
  type KvsError,
  ManyFields,
  isKvsError,
} from "@kvs/env";
import {
  type AggregateIntoRequest,
  type CursorCharge,
  type GatewayClient,
  type GatewayCommand,
  type GatewayCommandKind,
  type GatewayOperation,
  type GatewayRights,
  type GatewayScram,
  type GatewayUse,
  type Principal,
  REQUEST_TIMEOUT_MS,
  checkDatabaseName,
  type RequestContext,
  protocolError,
  toKvsError,
} from "@kvs/protocol/internal";
import { forbidden, loggedOut } from "../access/refusals.ts";
import { grantsOf, rightsByPlace } from "../accounts/rights.ts";
import { plainAddress } from "../base/networks.ts";
import { FREE_BYTES, overloaded } from "../connection/request-gate.ts";
import { shuttingDown } from "../connection/shutdown.ts";
import { longestRequestBytes } from "../connection/frame-reservation.ts";
import { type DatabaseLease } from "../connection/open-databases.ts";
import { type Admission } from "../limits/admission.ts";
import { NOBODY, type Origin } from "../login/login-log.ts";
import { forwardToLeader } from "./forwarded-writes.ts";
import { type GatewayDependencies } from "./gateway-dependencies.ts";
import { GatewayLogin } from "./gateway-login.ts";
import { type GatewayMetrics } from "./gateway-metrics.ts";
import { MeteredStream } from "./metered-stream.ts";

/** What a connection may leave unread or unsent before its login. Ten thousand of them hold 160 MB so. */
const STRANGER_BYTES_MAX: number = 16 << 10;

/** What the connections of one port share. */
export interface PortDependencies {
  readonly host: GatewayDependencies;
  readonly name: string;
  readonly commonDatabase: string;
  readonly metrics: GatewayMetrics;
  readonly isClosing: () => boolean;
  /** Has all connections let go of the databases that they keep between commands. */
  readonly releaseDatabases: () => void;
}

export class GatewayConnection extends ManyFields implements GatewayClient {
  readonly id: number;
  readonly remote: ByteStream["remote"];
  readonly stream: MeteredStream;
  software = "";
  appName: string | undefined = undefined;
  /** When it last began a step of a cursor. */
  steppedMs: number = -Infinity;
  readonly #port: PortDependencies;
  readonly #host: GatewayDependencies;
  readonly #identity: ByteStream["identity"];
  /** Why its certificate is refused, which the answer to its first message says. */
  readonly #refusal: KvsError | undefined;
  #login: GatewayLogin | undefined;
  /** When it came, until its first command. */
  #connectedMs: number | undefined;
  #beganMs = 0;
  #kind: GatewayCommandKind = "greeting";
  /** Whether the current command has passed the rates, so that its answer is billed. */
  #isMetered = false;
  /** What the current command counts as in the server's admission. */
  #admittedBytes: number | undefined;
  #admission: Admission | undefined;

  constructor(port: PortDependencies, stream: ByteStream, refusal: KvsError | undefined) {
    super();
    const { environment } = port.host;
    this.id = stream.id;
    this.remote = stream.remote;
    this.#port = port;
    this.#host = port.host;
    this.#identity = stream.identity;
    this.#refusal = refusal;
    this.#connectedMs = environment.clock.monotonicMs();
    this.stream = new MeteredStream(environment, stream, (heldBytes) => {
      if (heldBytes <= STRANGER_BYTES_MAX || !this.isStranger) return;
      this.cut(
        protocolError(
          "PROTOCOL_HANDSHAKE",
          "the client sent or requested too much data before logging in",
        ),
      );
    });
  }

  get signal(): CancelSignal {
    return this.stream.signal;
  }

  get isStranger(): boolean {
    return this.#login === undefined && (this.#host.logins.isNeeded || this.#refusal !== undefined);
  }

  get principal(): Principal | undefined {
    return this.#login?.principal;
  }

  get roles(): readonly string[] {
    return this.#login === undefined ? [] : this.#host.logins.rolesOf(this.#login.principal);
  }

  get isAdministrator(): boolean {
    const { principal } = this;
    const asked = { operation: "changeAccounts" } as const;
    return principal !== undefined && this.#host.access.authorise(principal, asked);
  }

  get mayReadStats(): boolean {
    const { principal } = this;
    const rights = principal && this.#host.access.rightsOf(principal, undefined);
    return rights?.hasStatsAnywhere === true;
  }

  get isRuled(): boolean {
    const { principal } = this;
    return principal !== undefined && this.#host.access.isRuled(principal);
  }

  get mayWatch(): boolean {
    const { principal } = this;
    const rights = principal && this.#host.access.rightsOf(principal, undefined);
    return rights?.watchesAnywhere === true;
  }

  mayFindIn(database: string): boolean {
    const { principal } = this;
    const need = { operation: "find", database } as const;
    return principal !== undefined && this.#host.access.authorise(principal, need);
  }

  rightsOfRoles(roles: readonly string[]): GatewayRights[] {
    return rightsByPlace(grantsOf(roles, this.#host.accounts?.roles ?? new Map()));
  }

  freePageBytes(): number | undefined {
    const { principal } = this.#requireLogin();
    const need = { operation: "compact" } as const;
    if (!this.#host.access.authorise(principal, need))
      throw forbidden({ principal, database: this.#port.commonDatabase }, need);
    const store = this.#host.cluster.storageFigures?.().store;
    return store && store.fileBytes - store.wal.fileBytes - store.dataBytes;
  }

  get messageBytesMax(): number {
    const { memory } = this.#host.environment;
    return memory === undefined ? Infinity : longestRequestBytes(memory);
  }

  get owner(): string {
    return this.#login?.owner ?? "";
  }

  get shareOwner(): string | undefined {
    return this.stream.owner?.name;
  }

  /** Whether a command has begun that a closing port waits for. */
  get isBusy(): boolean {
    return this.#admittedBytes !== undefined;
  }

  peek(count: number): Uint8Array | undefined | Promise<Uint8Array | undefined> {
    return this.stream.peek(count);
  }

  take(bytesMax: number): Uint8Array {
    return this.stream.take(bytesMax);
  }

  reserve(messageBytes: number): Promise<void> | undefined {
    return this.stream.reserve(messageBytes);
  }

  begin(kind: GatewayCommandKind): Promise<void> | undefined {
    this.#connectedMs = undefined;
    this.#beganMs = this.#host.environment.clock.monotonicMs();
    this.#kind = kind;
    this.#isMetered = false;
    if (this.#refusal !== undefined) throw this.#refusal;
    if (kind === "greeting") return undefined;
    const isLimited = kind === "work" || kind === "step";
    const throttle = this.#login?.throttle;
    throttle?.refresh();
    if (this.#login === undefined || throttle?.isActive === true) return this.#pay(isLimited);
    return this.#reserveAndAdmit(isLimited);
  }

  async #pay(isLimited: boolean): Promise<void> {
    if (this.#login === undefined) {
      // A certificate logs in only when the client asks for that.
      const origin = { ...this.#origin(), identity: undefined };
      this.#enter(await this.#host.logins.withoutCredentials(origin));
    }
    const { throttle } = this.#login!;
    const bytes = this.stream.takenBytes;
    const deadlineMs = this.#beganMs + REQUEST_TIMEOUT_MS;
    if (isLimited)
      await throttle?.wait({ bytes, deadlineMs }, "the request had no effect, so try again");
    else throttle?.payBytes(Math.max(0, bytes - FREE_BYTES));
    if (isLimited) throttle?.meter?.countRequest(bytes);
    this.#isMetered = isLimited;
    await this.#reserveAndAdmit(isLimited);
  }

  #reserveAndAdmit(isLimited: boolean): Promise<void> | undefined {
    const waiting = isLimited ? this.stream.untilMemory() : undefined;
    if (waiting !== undefined) return waiting.then(() => this.#admit(isLimited));
    this.#admit(isLimited);
    return undefined;
  }

  #admit(isLimited: boolean): void {
    const admission = this.stream.owner?.admission ?? this.#host.admission;
    const kind = this.#kind;
    const isClosing = this.#port.isClosing() && (kind === "work" || kind === "commit");
    if (isClosing || this.stream.isEnded) throw shuttingDown();
    if (isLimited && !admission.hasCapacity) throw overloaded(admission);
    if (kind === "step") this.steppedMs = this.#beganMs;
    this.#admittedBytes = this.stream.hasLongMessage ? 0 : this.stream.takenBytes;
    this.#admission = admission;
    admission.enter(this.#admittedBytes);
  }

  newCursorCharge(): CursorCharge | undefined {
    return this.#host.idleCursors?.newCharge(this.shareOwner);
  }

  async forward(
    database: string,
    request: AggregateIntoRequest,
    refusal: KvsError,
    {
      kill,
      insertionOrder,
      onCommit,
    }: Pick<RequestContext, "kill" | "insertionOrder" | "onCommit"> = {},
  ): Promise<boolean> {
    const { principal } = this;
    if (principal === undefined) throw refusal;
    const client = this.#origin().details["client"]!;
    const order = { principal, client, database, request, insertionOrder };
    return forwardToLeader(this.#host, order, { refusal, signal: this.signal, kill, onCommit });
  }

  track(command: GatewayCommand): GatewayOperation {
    return this.#requireLogin().track(command, this.#beganMs);
  }

  #requireLogin(): GatewayLogin {
    if (this.#login === undefined) throw loggedOut({ ...NOBODY, connection: this.id, address: "" });
    return this.#login;
  }

  open(database: string): GatewayUse | Promise<GatewayUse> {
    const login = this.#requireLogin();
    return login.find(database) ?? this.#open(login, database);
  }

  async #open(login: GatewayLogin, database: string): Promise<GatewayUse> {
    checkDatabaseName(database); // rights are remembered by this name
    try {
      if (database !== this.#port.commonDatabase) await login.admit(database);
    } catch (error) {
      if (isKvsError(error)) this.#note(login.principal, error.code, { database });
      throw error;
    }
    return login.open(database, await this.#acquire(database));
  }

  async #acquire(database: string): Promise<DatabaseLease> {
    const { databases } = this.#host;
    try {
      return await databases.acquire(database, this.shareOwner);
    } catch (error) {
      if (!isKvsError(error, "TOO_MANY_DATABASES")) throw error;
      this.#port.releaseDatabases();
      return databases.acquire(database, this.shareOwner);
    }
  }

  send(bytes: Uint8Array): Promise<void> | undefined {
    this.#countAnswer(bytes.length);
    return this.stream.send(bytes);
  }

  sendPieces(pieces: readonly Uint8Array[], onSent?: () => void): Promise<void> {
    const bytes = pieces.reduce((sum, { length }) => sum + length, 0);
    this.#countAnswer(bytes);
    return this.stream.sendLong(pieces, bytes, onSent);
  }

  #countAnswer(bytes: number): void {
    const throttle = this.#login?.throttle;
    const isPaid = this.#kind === "work" || this.#kind === "step";
    if (isPaid && throttle?.isActive === true) throttle.payBytes(bytes);
    if (this.#isMetered) throttle?.meter?.countAnswer(bytes);
  }

  finish(name: string, isFailed: boolean): void {
    const tookMs = this.#host.environment.clock.monotonicMs() - this.#beganMs;
    this.#port.metrics.command(name, tookMs, isFailed);
    this.#release();
    if (this.#refusal !== undefined) this.end(this.#refusal);
  }

  #release(): void {
    if (this.#admittedBytes !== undefined) this.#admission!.leave(this.#admittedBytes);
    this.#admittedBytes = undefined;
    this.stream.release();
  }

  end(error: KvsError): void {
    if (this.signal.aborted) return;
    this.#port.metrics.failedConnections.add();
    // Strangers must not be able to fill the log.
    const level = this.isStranger ? "debug" : "info";
    const fields = { connection: this.id, gateway: this.#port.name, reason: error.message };
    this.#host.environment.trace.event(
      level,
      "server.gateway",
      "the server is closing a connection",
      fields,
    );
    this.stream.end();
  }

  async logInByPassword(first: string): Promise<GatewayScram> {
    const scram = await this.#host.logins.withScram(this.#beginLogin(), first);
    return {
      challenge: scram.challenge,
      finish: (final) => {
        const { principal, signature } = scram.finish(final);
        this.#enter(principal);
        return signature;
      },
    };
  }

  async logInByCertificate(): Promise<void> {
    const { logins } = this.#host;
    const origin = this.#beginLogin();
    const principal = origin.identity && (await logins.withoutCredentials(origin));
    if (principal?.type === "user") return this.#enter(principal);
    const message = "the client did not present a certificate whose common name matches a user";
    const claim = { ...NOBODY, method: "certificate" } as const;
    throw logins.log.refused(origin, claim, protocolError("UNAUTHENTICATED", message));
  }

  logOut(): void {
    this.#login?.close();
    this.#login = undefined;
    this.stream.owner = undefined;
  }

  /** Ends what has waited for too long. Called a few times a second. */
  sweep(nowMs: number): void {
    const { limits } = this.#host;
    this.#login?.sweep(nowMs);
    // The pools of drivers keep connections for hours without a word.
    const idleMs = this.isStranger ? limits.idleTimeoutMs : Infinity;
    const isMute = nowMs - (this.#connectedMs ?? nowMs) >= limits.handshakeTimeoutMs;
    const problem = isMute ? "the client's handshake" : this.stream.sweep(nowMs, limits, idleMs);
    if (problem === undefined) return;
    this.cut(protocolError("DEADLINE_EXCEEDED", `timed out waiting for ${problem}`));
  }

  /** As `end`, without waiting for the client to read. */
  cut(error: KvsError): void {
    this.end(error);
    this.stream.discard();
  }

  /** Ends the connection if its account has ended, or if it has none and needs one now. */
  checkAccount(): void {
    const principal = this.#login?.principal;
    if (principal === undefined) return;
    if (this.#host.access.rightsOf(principal, undefined) === undefined) {
      this.end(loggedOut(principal));
    }
  }

  releaseDatabases(): void {
    this.#login?.sweep();
  }

  /** Its gateway is done with it. */
  close(): void {
    this.#release();
    this.logOut();
    this.stream.end();
  }

  #origin(): Origin {
    const address = plainAddress(this.remote.host);
    const details = { client: `${this.#port.name} ${this.software}`.trim() };
    return { connection: this.id, address, identity: this.#identity, action: "login", details };
  }

  /** @throws {KvsError} `NOT_LEADER` on a witness, which has no accounts. */
  #beginLogin(): Origin {
    if (this.#host.logins.isWitness) throw this.#host.logins.redirect();
    return this.#origin();
  }

  /** @throws {KvsError} `RATE_LIMITED`. */
  #enter(principal: Principal): void {
    this.logOut();
    const client = this.#origin().details["client"]!;
    // The guards of a cursor outlive a logout, and must not end the next login's connection.
    const end = (error: KvsError): void => {
      if (this.#login?.principal === principal) this.end(error);
    };
    const discard = (): void => this.stream.discard();
    const { appName, remote } = this;
    const origin = { protocol: this.#port.name, port: remote.port, appName, hasCommands: true };
    try {
      this.#login = new GatewayLogin(this.#host, { principal, client, origin, end, discard });
    } catch (error) {
      this.#note(principal, toKvsError(error, "none").code);
      throw error;
    }
    this.stream.owner = this.#login.throttle?.owner;
    this.#note(principal, "ok");
  }

  #note(principal: Principal, outcome: string, more: Origin["details"] = {}): void {
    const origin = this.#origin();
    const details = { ...origin.details, ...more };
    this.#host.logins.log.accepted({ ...origin, details }, principal, outcome);
  }
}

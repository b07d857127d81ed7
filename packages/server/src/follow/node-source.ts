import { encodeBase64, newestFormat } from "@kvs/codec/internal";
import {
  type CancelSignal,
  type ClientTls,
  type Environment,
  type KvsError,
  hashesOf,
  ignoreFailure,
  isKvsError,
  isLoopback,
  throwIfCanceled,
} from "@kvs/env/internal";
import {
  type AnswerTo,
  type DataRequest,
  type FrameReader,
  type NodeClaim,
  REQUEST_FORMATS,
  RequestCode,
  type RequestFormat,
  ScramClient,
  type ScramSalting,
  protocolError,
  saltPassword,
  scramNonce,
} from "@kvs/protocol/internal";
import { type Position } from "../timelines/history.ts";
import {
  type CommitPage,
  type CommitSource,
  type SourceAnswer,
  type SourceCopy,
  type SourceHead,
  unknownFormat,
} from "./commit-source.ts";
import {
  type StreamHead,
  PageReader,
  STEPS_AHEAD,
  damaged,
  decodeChunk,
  decodeHead,
  encodePosition,
} from "./stream-messages.ts";
import { NodeLink } from "./node-link.ts";

/**
 * The deadline of a step is long, because the last step waits behind all other open ones, and an idle stream answers
 * one only every few seconds.
 */
const STEP_TIMEOUT_MS = 3_600_000;
/** Refused credentials are not sent again for this long, because the server counts each attempt as a guess. */
const REFUSED_MS = 30_000;

/** A user or key needs the operation `follow`, which the role `backup` has. A node must be known to the source. */
export type SourceLogin =
  | { readonly user: string; readonly password: string }
  | { readonly apiKey: string }
  /** If `secret` is a function, it is called for each request. */
  | { readonly node: string; readonly secret: string | (() => string) };

export interface NodeSourceOptions {
  /** Host and port. */
  readonly address: string;
  /** Gives the settings of TLS for each connection. Default: those of the environment; see `amongNodes`. */
  readonly tls?: (() => ClientTls | undefined) | undefined;
  /**
   * The credentials. A function is called for each connection, and must return a new object once the secret has
   * changed. Default: the TLS certificate identifies this node, or the source needs no login.
   */
  readonly login?: SourceLogin | (() => SourceLogin | undefined) | undefined;
}

/** A login that the source has refused. It is not tried again before `untilMs`. */
interface Refusal {
  readonly login: SourceLogin | undefined;
  readonly error: KvsError;
  readonly untilMs: number;
}

/** One answer of a cursor. `cursor` is 0 after the last. */
interface Step {
  readonly cursor: number;
  readonly messages: readonly Uint8Array[];
}

/**
 * Another node as a source, over the client protocol. It connects when it is first asked, and again after a loss.
 *
 * @example
 * ```ts
 * const source = new NodeSource(environment, { address: "db1:5000", login: { user: "standby", password } });
 * ```
 */
export class NodeSource implements CommitSource {
  readonly name: string;
  readonly #environment: Environment;
  readonly #options: NodeSourceOptions;
  #link: NodeLink | undefined;
  #opening: Promise<NodeLink> | undefined;
  /** Counts the calls of `close`, so that a connection that was still being opened during one is closed too. */
  #closeCount = 0;
  #refusal: Refusal | undefined;
  #salted: { readonly input: string; readonly password: Promise<Uint8Array> } | undefined;

  constructor(environment: Environment, options: NodeSourceOptions) {
    this.name = options.address;
    this.#environment = environment;
    this.#options = options;
  }

  get #login(): SourceLogin | undefined {
    const { login } = this.#options;
    return typeof login === "function" ? login() : login;
  }

  get #claim(): NodeClaim | undefined {
    const login = this.#login;
    if (login === undefined || !("node" in login)) return undefined;
    const { node: name, secret } = login;
    return { name, secret: typeof secret === "string" ? secret : secret() };
  }

  head(): Promise<SourceHead> {
    return this.#head(false, false);
  }

  confirm(isWatched: boolean, knownFormat?: number): Promise<SourceHead> {
    return this.#head(true, isWatched, knownFormat);
  }

  async commitsAfter(position: Position, signal: CancelSignal): Promise<SourceAnswer> {
    const { head, messages } = await this.#follow(encodePosition(position), signal);
    const { type, history, newestTs, isAheadOfSource } = head;
    if (type === "copy" || type === "head") throw damaged("a response has an unexpected type");
    if (type !== "commits") return { type, history, newestTs, isAheadOfSource };
    return { type, history, newestTs, isAheadOfSource, pages: pagesOf(messages) };
  }

  async copy(signal: CancelSignal): Promise<SourceCopy> {
    const { head, messages } = await this.#follow(undefined, signal);
    if (head.format > newestFormat(this.#environment.hooks)) throw unknownFormat(head.format);
    const { history, newestTs, totalBytes, isAheadOfSource } = head;
    return { history, newestTs, chunks: chunksOf(messages), totalBytes, isAheadOfSource };
  }

  /**
   * Sends any request that is no cursor to this node, once. It is never redirected.
   *
   * @throws {KvsError} `CONNECTION_LOST` (outcome unknown); as `Network.connect`; the node's refusal.
   */
  async ask<R extends DataRequest>(request: R, timeoutMs?: number): Promise<AnswerTo<R>> {
    const format = REQUEST_FORMATS[request.type] as unknown as RequestFormat;
    const link = await this.#connect();
    return link.ask({
      code: format.kind.code,
      fields: format.fields,
      write: (frame) => format.write(frame, request),
      read: format.answer.read as (reader: FrameReader) => AnswerTo<R>,
      timeoutMs,
    });
  }

  async close(): Promise<void> {
    this.#closeCount++;
    this.#opening = undefined;
    this.#link?.close();
  }

  async #head(
    isConfirmed: boolean,
    isWatched: boolean,
    knownFormat: number = newestFormat(this.#environment.hooks),
  ): Promise<SourceHead> {
    const fields = { node: this.#claim, isConfirmed, isWatched, newestFormat: knownFormat };
    return decodeHead(await this.ask({ type: "followHead", ...fields }));
  }

  async #follow(
    position: Uint8Array | undefined,
    signal: CancelSignal,
  ): Promise<{ readonly head: StreamHead; readonly messages: AsyncIterable<Uint8Array> }> {
    const link = await this.#connect();
    throwIfCanceled(signal);
    // With this pause between pages, the source uses two thirds of the open steps during one round trip.
    const pauseMs = Math.max(1, Math.ceil((1.5 * link.roundTripMs) / STEPS_AHEAD));
    const { fields, write } = REQUEST_FORMATS.follow;
    const { cursor, messages } = await link.ask({
      code: RequestCode.FOLLOW,
      fields: fields + 1,
      write: (frame) => {
        write(frame, { type: "follow", node: this.#claim, position, pauseMs });
        frame.uint(1);
      },
      read: readStep,
    });
    const close = (): void => void askCursor(link, RequestCode.CURSOR_CLOSE, cursor, nothing);
    if (signal.aborted) close();
    signal.addEventListener("abort", close);
    const head = decodeHead(messages[0] ?? new Uint8Array(0));
    return { head, messages: stepsOf(link, cursor, signal) };
  }

  #connect(): NodeLink | Promise<NodeLink> {
    if (this.#opening !== undefined) return this.#opening;
    if (this.#link?.isOpen === true) return this.#link;
    const opening = this.#open().finally(() => {
      if (this.#opening === opening) this.#opening = undefined;
    });
    return (this.#opening = opening);
  }

  async #open(): Promise<NodeLink> {
    const { clock } = this.#environment;
    const closeCount = this.#closeCount;
    const [login, refusal] = [this.#login, this.#refusal];
    const isRefused = refusal !== undefined && refusal.login === login;
    if (isRefused && clock.monotonicMs() < refusal.untilMs) throw refusal.error;
    const tls = this.#options.tls?.();
    const link = await NodeLink.connect(this.#environment, this.name, tls);
    if (closeCount === this.#closeCount) this.#link = link;
    else link.close();
    try {
      await this.#logIn(link, login, tls !== undefined);
      return link;
    } catch (error) {
      link.close();
      if (isKvsError(error, "UNAUTHENTICATED") && !error.retryable) {
        this.#refusal = { login, error, untilMs: clock.monotonicMs() + REFUSED_MS };
      }
      throw error;
    }
  }

  async #logIn(
    link: NodeLink,
    login: SourceLogin | undefined,
    isEncrypted: boolean,
  ): Promise<void> {
    // Without TLS, a server accepts a node's login only from a client that calls itself "kvs-server".
    const client = this.#claim === undefined ? "kvs-follower" : "kvs-server";
    if (login === undefined || "node" in login) return void (await link.hello(client, undefined));
    if ("apiKey" in login) {
      if (!isEncrypted && !isLoopback(this.name.replaceAll(/^\[|\]?:\d+$/g, ""))) {
        const message =
          `refusing to send the API key to ${this.name} without encryption; ` +
          "use kvss://, or log in with a password";
        throw protocolError("UNAUTHENTICATED", message);
      }
      return void (await link.hello(client, { method: "key", text: login.apiKey }));
    }
    const environment = this.#environment;
    const scram = new ScramClient(
      hashesOf(environment),
      login.user,
      scramNonce(environment.random),
    );
    const { challenge } = await link.hello(client, { method: "password", text: scram.first });
    if (challenge === undefined) throw impostor();
    const text = await scram.answer(challenge, (salting) => this.#salt(login.password, salting));
    const welcome = await link.hello(client, { method: "proof", text });
    if (!scram.isSignedBy(welcome.login?.signature ?? "")) throw impostor();
  }

  /** Caches the salted password, because hashing it is slow and every connection needs it. */
  #salt(password: string, given: ScramSalting): Promise<Uint8Array> {
    const input = `${given.iterations} ${encodeBase64(given.salt)} ${password}`;
    if (this.#salted?.input !== input) {
      const hashes = hashesOf(this.#environment);
      this.#salted = { input, password: saltPassword(hashes, password, given) };
    }
    return this.#salted.password;
  }
}

/** Keeps `STEPS_AHEAD` steps open. It asks for another one only when the caller has finished with a message. */
async function* stepsOf(
  link: NodeLink,
  cursor: number,
  signal: CancelSignal,
): AsyncGenerator<Uint8Array, void, undefined> {
  const steps: Promise<Step>[] = [];
  let [askedCount, answeredCount] = [0, 0];
  const ask = (number: number): Promise<Step> =>
    askCursor(link, RequestCode.FOLLOW_NEXT, cursor, (reader) => {
      if (number !== answeredCount++) throw damaged("a response is missing");
      return readStep(reader);
    });
  let leave: (reason: unknown) => void = nothing;
  signal.addEventListener("abort", () => leave(signal.reason));
  for (let isOpen = cursor !== 0; isOpen;) {
    throwIfCanceled(signal);
    while (steps.length < STEPS_AHEAD) steps.push(ask(askedCount++));
    const next = Promise.withResolvers<Step>();
    leave = next.reject;
    steps.shift()!.then(next.resolve, next.reject);
    const step = await next.promise;
    yield* step.messages;
    isOpen = step.cursor !== 0;
  }
}

/**
 * Sends a request on a cursor. The caller need not await it: when one step fails, the steps behind it fail too,
 * unobserved.
 */
function askCursor<T>(
  link: NodeLink,
  code: number,
  cursor: number,
  read: (reader: FrameReader) => T,
): Promise<T> {
  const answer = link.ask({
    code,
    fields: 1,
    write: (frame) => frame.uint(cursor),
    read,
    timeoutMs: STEP_TIMEOUT_MS,
  });
  answer.catch(ignoreFailure);
  return answer;
}

function readStep(reader: FrameReader): Step {
  const cursor = reader.uint();
  const messages: Uint8Array[] = [];
  for (let left = reader.array(); left > 0; left--) messages.push(reader.bytes());
  return { cursor, messages };
}

async function* pagesOf(messages: AsyncIterable<Uint8Array>): AsyncIterable<CommitPage> {
  const pages = new PageReader();
  for await (const message of messages) yield pages.read(message);
}

async function* chunksOf(messages: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  for await (const message of messages) yield decodeChunk(message);
}

function impostor(): KvsError {
  const message =
    "the source did not prove that it knows this user's password; it may not be the intended server";
  return protocolError("UNAUTHENTICATED", message);
}

function nothing(): void {}

import {
  type CloseReason,
  type Connection,
  type ConnectionHandlers,
  type Environment,
  TurnBudget,
  assert,
} from "@kvs/env/internal";
import {
  type DocumentObject,
  type DocumentValue,
  decodeDocument,
  encodeDocument,
  encodeKey,
} from "@kvs/codec";
import {
  type DatabaseProvider,
  DEFAULT_DATABASE,
  PROTOCOL_VERSION,
  REQUEST_TIMEOUT_MS,
  RequestCode,
  helloDocument,
} from "@kvs/protocol/internal";
import { DEFAULT_LIMITS } from "../base/server-limits.ts";
import { Admission } from "../limits/admission.ts";
import { Logins } from "../login/logins.ts";
import { SoleNode } from "../nodes/cluster-control.ts";
import { roleOf } from "../nodes/node-role.ts";
import { ServerMetrics } from "../observe/server-metrics.ts";
import { OperationRegistry } from "../operations/operation-registry.ts";
import { ClientConnection } from "./client-connection.ts";
import { OpenDatabases } from "./open-databases.ts";
import { AnswerFlusher } from "./outbox.ts";

/** The documents in one insert, which is as many as clients send at once. */
const DOCUMENTS = 256;
/** The number of puts, or of gets, in one frame. */
const KEYS = 32;
/** After this many rounds, the JIT compiler has seen enough of each path. */
const ROUNDS_MAX = 20;

/**
 * Runs common requests through a connection, so that the first clients find optimized code.
 * Otherwise their first batches cost four times as much, and each blocks a turn for that long.
 *
 * @param databases Scratch databases. The warm-up leaves its data in them, and does not close them.
 * @param limitMs No round starts after this time.
 * @param isWanted Called before each round. The warm-up ends when it returns false.
 * @returns The number of rounds that were run.
 */
export async function warmUp(
  environment: Environment,
  databases: DatabaseProvider,
  limitMs: number,
  isWanted: () => boolean = () => true,
): Promise<number> {
  const { clock } = environment;
  const endMs = clock.monotonicMs() + limitMs;
  const client = new InnerClient();
  const cluster = roleOf(new SoleNode("warm-up", () => ""));
  const connection = new ClientConnection(
    {
      environment,
      nodeId: "warm-up",
      cluster,
      logins: new Logins(environment, { options: {}, status: () => cluster.status() }),
      guards: [],
      operations: new OperationRegistry(clock, "warm-up", databases),
      limits: DEFAULT_LIMITS,
      databases: new OpenDatabases(databases, 1),
      admission: new Admission(DEFAULT_LIMITS.requestsMax, DEFAULT_LIMITS.bytesMax),
      metrics: new ServerMetrics(),
      flusher: new AnswerFlusher(clock),
      budget: TurnBudget.of(clock),
      isClosing: () => false,
      find: () => undefined,
      onReleased: () => undefined,
      crash: (error) => client.fail(error),
    },
    client,
  );
  const hello = { versions: [PROTOCOL_VERSION], database: DEFAULT_DATABASE, client: "warm-up" };
  await client.ask([[RequestCode.HELLO, encodeDocument(helloDocument(hello))]]);
  let rounds = 0;
  for (; rounds < ROUNDS_MAX && clock.monotonicMs() < endMs && isWanted(); rounds++) {
    for (const requests of requestsOfRound(rounds)) await client.ask(requests);
  }
  client.hangUp();
  assert(connection.inFlightCount === 0, "every request of the warm-up was answered");
  return rounds;
}

type Request = readonly [code: RequestCode, ...fields: readonly DocumentValue[]];

/** Returns the frames of one round, each as a list of requests. */
function requestsOfRound(round: number): readonly (readonly Request[])[] {
  const documents = Array.from({ length: DOCUMENTS }, (_, at) => sampleDocument(round, at));
  const keys = Array.from({ length: KEYS }, (_, at) => encodeKey(["warm-up", round, at]));
  const value = encodeDocument({ round, text: "a value as others are" });
  const insert: Request = [
    RequestCode.INSERT,
    "places",
    documents.map((each) => encodeDocument(each)),
  ];
  const query = encodeDocument({ filter: { country: "CH", rank: { $gt: 0 } }, limit: 10 });
  return [
    [insert],
    keys.map((key): Request => [RequestCode.PUT, key, value, null, null]),
    [
      ...keys.map((key): Request => [RequestCode.GET, key]),
      [RequestCode.FIND, "places", query, 10],
      [RequestCode.FETCH, "places", `${round}:1`],
    ],
  ];
}

/** The documents vary, because V8 deoptimizes code at the first new type of value. */
function sampleDocument(round: number, at: number): DocumentObject {
  const _id = `${round}:${at}`;
  if (at % 4 === 3) return { name: "Zürich – 東京".repeat(at % 16), note: "", _id };
  return {
    _id,
    name: `Place ${at}`,
    country: at % 8 === 0 ? "CH" : "LI",
    rank: at,
    position: { lat: 47.1 + at, lng: 9.5 },
    tags: ["warm", "up"],
    isCapital: at === 0,
  };
}

/** The other end of a connection that never leaves the process. */
class InnerClient implements Connection {
  readonly id = 0;
  readonly remote = { host: "", port: 0 };
  readonly path = "";
  readonly identity = undefined;
  readonly isEncrypted = false;
  readonly bufferedBytes = 0;
  #handlers: ConnectionHandlers | undefined;
  #lastId = 0;
  #unanswered = 0;
  #isPaused = false;
  #answered: PromiseWithResolvers<void> | undefined;

  start(handlers: ConnectionHandlers): void {
    this.#handlers = handlers;
  }

  /** Sends requests as one frame, and waits until all are answered and the server reads again. */
  ask(requests: readonly Request[]): Promise<void> {
    assert(this.#handlers !== undefined, "the connection was started");
    this.#unanswered = requests.length;
    this.#answered = Promise.withResolvers<void>();
    const messages = requests.map(([code, ...fields]) => [
      ++this.#lastId,
      code,
      REQUEST_TIMEOUT_MS,
      ...fields,
    ]);
    this.#handlers.frame(encodeDocument(messages));
    return this.#answered.promise;
  }

  send(frame: Uint8Array): boolean {
    const answers = decodeDocument(frame) as readonly (readonly DocumentValue[])[];
    for (const [, status, code] of answers) {
      if (status !== 0) this.fail(new Error(`a warm-up request failed: ${JSON.stringify(code)}`));
    }
    this.#unanswered -= answers.length;
    this.#resolveIfDone();
    return true;
  }

  fail(error: unknown): void {
    this.#answered?.reject(error);
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#resolveIfDone();
  }

  /** A server whose turn ends at a frame's last request responds while it still holds the frame. */
  #resolveIfDone(): void {
    if (this.#unanswered === 0 && !this.#isPaused) this.#answered?.resolve();
  }

  close(): void {
    this.fail(new Error("the server closed the warm-up connection"));
  }

  hangUp(reason: CloseReason = "remote"): void {
    this.#handlers?.closed(reason);
  }
}

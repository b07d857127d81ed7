import { type DocumentValue } from "@kvs/codec";
import {
  type Connection,
  type Environment,
  KvsError,
  type Timer,
  isKvsError,
  withoutCode,
} from "@kvs/env/internal";
import { type ClusterStatus, parseClusterStatus, protocolError } from "@kvs/protocol/internal";
import { REPLICA_PATH } from "../calls/node-calls.ts";
import {
  type AssignedSource,
  type LeaderAnswer,
  REPORT_MS,
  type ReplicaReport,
  encodeMessage,
  readAnswer,
} from "./replica-messages.ts";

/** Enough for the handshakes over a link between regions. */
const CONNECT_MS = 2000;
/** An answer may wait for a few commits of a leader whose majority is far away. */
const ANSWER_MS = 3000;
/** The pause before the next member is asked. */
const RETRY_MS = 200;
/** A connection that has only been redirected so often is no reason to hurry: no node may lead. */
const REDIRECTS_AT_ONCE_MAX = 2;

export interface LeaderLinkDependencies {
  /** In which the replica dials other nodes. */
  readonly environment: Environment;
  /** Host and port of members, for the time before a leader has named them. */
  readonly seeds: () => Promise<readonly string[]>;
  /** The same from the replica's data. */
  readonly storedMembers: () => readonly string[];
  readonly report: () => ReplicaReport;
  /** The leader has the replica on its list. `source` is absent while it has chosen none. */
  readonly registered: (source: AssignedSource | undefined) => void;
  /** The cluster does not take the replica. The link has ended. */
  readonly refused: (error: KvsError) => void;
}

/** A read replica's connection to the leader. It finds the leader, and reports to it. */
export class LeaderLink {
  /** As the leader last told it, and its `membersVersion`. */
  cluster: { readonly status: ClusterStatus; readonly version: number } | undefined;
  /** Why no leader answers; `undefined` while one does. */
  problem: string | undefined = "no member has responded yet";
  readonly #deps: LeaderLinkDependencies;
  #connection: Connection | undefined;
  /** Ends the wait for the open report. */
  #answered: ((answer: LeaderAnswer) => void) | undefined;
  /** Ends the pause between two reports. */
  #wake: (() => void) | undefined;
  #isUrgent = false;
  #isEnding = false;
  /** The rest of the current round of members. */
  #unasked: string[] = [];
  readonly #running: Promise<void>;

  constructor(deps: LeaderLinkDependencies) {
    this.#deps = deps;
    this.#running = this.#run();
  }

  /** Sends the next report without a pause. */
  reportSoon(): void {
    this.#isUrgent = true;
    if (this.problem === undefined) this.#wake?.();
  }

  /** Sends a last report if a leader answers, and ends. */
  end(): Promise<void> {
    this.#isEnding = true;
    if (this.problem !== undefined) this.#connection?.close("discard");
    this.#wake?.();
    return this.problem === undefined ? this.#running : Promise.resolve();
  }

  async #run(): Promise<void> {
    let hint: string | undefined;
    let redirects = 0;
    while (!this.#isEnding) {
      const answer = await this.#talkTo(hint);
      if (this.problem === undefined) redirects = 0;
      this.problem = answer.reason;
      if (answer.type === "refused") {
        this.#deps.refused(new KvsError(answer.code, answer.reason, { outcome: "none" }));
        return;
      }
      hint = answer.leader;
      const isAtOnce = hint !== undefined && redirects++ < REDIRECTS_AT_ONCE_MAX;
      if (!isAtOnce && !this.#isEnding) await this.#pause(RETRY_MS);
    }
  }

  /** Voters come first, because a large cluster may have lost most of its learners. @throws {KvsError} if no node is known. */
  async #nextMember(): Promise<string> {
    if (this.#unasked.length > 0) return this.#unasked.shift()!;
    const members = (this.cluster?.status.members ?? [])
      .toSorted((a, b) => Number(a.role !== "voter") - Number(b.role !== "voter"))
      .map(({ address }) => address);
    const known = [...members, ...this.#deps.storedMembers()].filter(Boolean);
    const seeds = await this.#deps.seeds().catch((error: unknown) => {
      if (!isKvsError(error) || known.length === 0) throw error;
      return [];
    });
    this.#unasked = [...new Set([...members, ...seeds, ...known])].filter(Boolean);
    if (this.#unasked.length > 0) return this.#unasked.shift()!;
    throw protocolError(
      "NOT_LEADER",
      "this read replica does not know the address of any cluster member",
    );
  }

  /** Reports to the hinted node, or else the next member, for as long as it leads. @returns The answer that ended this. */
  async #talkTo(hint: string | undefined): Promise<EndingAnswer> {
    let place = "";
    try {
      const address = hint ?? (await this.#nextMember());
      place = `${address}: `;
      await this.#connect(address);
      for (;;) {
        const isLast = this.#isEnding;
        const answer = await this.#ask();
        if (answer.type === "refused") return answer;
        if (answer.type === "elsewhere") return { ...answer, reason: place + answer.reason };
        if (isLast) return elsewhere("this replica is shutting down");
        this.#take(answer);
        if (!this.#isEnding && !this.#isUrgent) await this.#pause(REPORT_MS);
      }
    } catch (error) {
      if (!isKvsError(error)) throw error;
      return elsewhere(place + reasonOf(error));
    } finally {
      this.#connection?.close("discard");
      this.#connection = undefined;
    }
  }

  async #connect(address: string): Promise<void> {
    const { network } = this.#deps.environment;
    const url = `ws://${address}${REPLICA_PATH}`;
    const connection = await network.connect(url, { timeoutMs: CONNECT_MS });
    this.#connection = connection;
    const settle = (answer: LeaderAnswer): void => {
      if (this.#connection === connection) this.#answered?.(answer);
    };
    connection.start({
      frame: (bytes) => settle(readAnswer(bytes) ?? elsewhere("the node's response is malformed")),
      closed: () => {
        settle(CLOSED);
        if (this.#connection !== connection) return;
        this.#connection = undefined;
        this.#wake?.();
      },
    });
  }

  async #ask(): Promise<LeaderAnswer> {
    if (this.#connection === undefined) return CLOSED;
    const { promise, resolve } = Promise.withResolvers<LeaderAnswer>();
    const { clock } = this.#deps.environment;
    const timer = clock.schedule(ANSWER_MS, () => resolve(elsewhere("the node did not respond")));
    this.#answered = resolve;
    this.#isUrgent = false;
    this.#connection.send(encodeMessage(this.#deps.report()));
    return promise.finally(() => timer.cancel());
  }

  #take({ cluster, source }: LeaderAnswer & { readonly type: "registered" }): void {
    if (cluster !== undefined) {
      const status = parseClusterStatus(cluster.status as DocumentValue);
      this.cluster = { status, version: cluster.version };
    }
    this.problem = undefined;
    this.#unasked = [];
    this.#deps.registered(source);
  }

  async #pause(ms: number): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer: Timer = this.#deps.environment.clock.schedule(ms, resolve);
    this.#wake = resolve;
    await promise;
    timer.cancel();
  }
}

type EndingAnswer = Exclude<LeaderAnswer, { readonly type: "registered" }>;

const NOT_A_PRIMARY =
  "the node does not accept read replicas: it is a standby node or read replica, or runs an older version";
const CLOSED = elsewhere("the node closed the connection");

function reasonOf(error: KvsError): string {
  const isRejected = error.code === "NET_REJECTED" && error.details["reason"] === undefined;
  return isRejected ? NOT_A_PRIMARY : withoutCode(error);
}

function elsewhere(reason: string): EndingAnswer {
  return { type: "elsewhere", reason };
}

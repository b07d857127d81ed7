import { isKvsError, type KvsError, type TestHooks } from "@kvs/env";

/** A run with so many violations need not go on. */
const VIOLATIONS_MAX = 5;

/** What the application may be told while nodes fail. Everything else is a violation. */
const EXPECTED: ReadonlySet<string> = new Set([
  "CONNECTION_FAILED",
  "CONNECTION_LOST",
  "DEADLINE_EXCEEDED",
  "NOT_LEADER",
  "OVERLOADED",
  "RAFT_TRANSFER_FAILED",
  "RAFT_UNDECIDED",
  "SHUTTING_DOWN",
  "TXN_CONFLICT",
  "TXN_DEADLOCK",
  "TXN_LOCK_TIMEOUT",
  "TXN_OVERLOADED",
  "TXN_TIMEOUT",
  "DISK_FULL",
  "WAL_DISK_FULL",
]);

/** A request that enables a feature or changes a role rewrites `node.json`, which an injected fault can refuse. */
export function isNodeFileFault({ code, message }: Pick<KvsError, "code" | "message">): boolean {
  return ["DISK_IO", "DISK_TOO_MANY_FILES"].includes(code) && message.includes("node.json");
}

/** The world of a run: its clock, and who counts rare states. A simulation is one. */
export interface NotedWorld {
  readonly nowMicros: number;
  readonly hooks: Pick<TestHooks, "probe">;
}

/** What a run has counted and found. */
export class ClusterNotes {
  readonly #world: NotedWorld;
  readonly #isExpected: (error: KvsError) => boolean;
  readonly violations: string[] = [];
  /** Keys that a client has asked to remove: a disk may have their removal before a put is answered. */
  readonly removable: Set<string> = new Set();
  /** Told, at once, of each write that was answered. */
  onAcknowledged: (key: string, version: number) => void = () => undefined;

  /** @param isExpected What else clients may be told in this run, such as that the disk has failed. */
  constructor(world: NotedWorld, isExpected: (error: KvsError) => boolean = () => false) {
    this.#world = world;
    this.#isExpected = isExpected;
  }

  probe(state: string): void {
    this.#world.hooks.probe(`cluster.${state}`);
  }

  /** Notes that a promise was broken. */
  broke(promise: string, facts: string): void {
    if (this.violations.length >= VIOLATIONS_MAX) return;
    const atMs = Math.round(this.#world.nowMicros / 1000);
    this.violations.push(`after ${atMs} ms: ${promise}: ${facts}`);
  }

  /** A write was answered: it must survive everything from now on. */
  acknowledged(key: string, version: number): void {
    this.onAcknowledged(key, version);
  }

  /** A client was told of an error. @throws what is no error of operation. */
  refused(error: unknown): void {
    if (!isKvsError(error)) throw error;
    if (error.outcome !== "none") this.probe("left-in-doubt");
    const isExpected = EXPECTED.has(error.code) || this.#isExpected(error);
    if (isExpected) this.probe(`told.${error.code}`);
    else this.broke("clients are told what happened", `${error.code}: ${error.message}`);
  }
}

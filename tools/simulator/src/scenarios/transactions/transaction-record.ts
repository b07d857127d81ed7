import { type MicroOperation } from "@kvs/sim";
import { type Isolation } from "@kvs/txn";

/** A read of what was committed, by whom else ever. */
export interface ReadNote {
  readonly key: string;
  /** The text that was there, `undefined` for nothing. */
  readonly text: string | undefined;
  /** As of when; `undefined` if nobody can tell. */
  readonly timestamp: number | undefined;
  /** Nobody else could write the key from then on. */
  readonly isLocked: boolean;
}

/** One step for the history. */
interface Step {
  readonly operation: MicroOperation;
  /** Whether it saw what the transaction itself had written. */
  readonly sawOwn: boolean;
}

/** A place in a record to go back to. */
export interface RecordMark {
  readonly steps: number;
  readonly writes: ReadonlyMap<string, string | undefined>;
}

/** What is taken down of one transaction in one store. */
export class TransactionRecord {
  readonly id: number;
  readonly process: number;
  readonly isolation: Isolation;
  readonly invokedAt: number;
  readonly reads: ReadNote[] = [];
  /** What it wrote last to each key; `undefined`: a delete. */
  writes: Map<string, string | undefined> = new Map<string, string | undefined>();
  phase: "open" | "committing" | "prepared" | "ended" = "open";
  /** What became of it, as far as it is known. */
  outcome: "ok" | "fail" | "info" | undefined;
  /** When its commit was asked for. */
  commitAskedAt = 0;
  /** What it read at, when it was committed or prepared. */
  readTimestamp: number | undefined;
  /** The version that the log has promised its commit, if it has. */
  promisedVersion: number | undefined;
  /** Whether it has read commits that are not known to be durable. Such reads count only if it commits. */
  hasUndecidedReads: () => boolean = () => false;
  #steps: Step[] = [];

  constructor(id: number, process: number, isolation: Isolation, invokedAt: number) {
    this.id = id;
    this.process = process;
    this.isolation = isolation;
    this.invokedAt = invokedAt;
  }

  get operations(): readonly MicroOperation[] {
    return this.#steps.map(({ operation }) => operation);
  }

  add(operation: MicroOperation, sawOwn = false): void {
    this.#steps.push({ operation, sawOwn });
  }

  mark(): RecordMark {
    return { steps: this.#steps.length, writes: new Map(this.writes) };
  }

  /** Forgets what was written since, and what was seen of it; other reads stay. */
  rollbackTo(mark: RecordMark): void {
    this.writes = new Map(mark.writes);
    const kept = this.#steps
      .slice(mark.steps)
      .filter(({ operation, sawOwn }) => !sawOwn && !isWrite(operation));
    this.#steps = [...this.#steps.slice(0, mark.steps), ...kept];
  }
}

function isWrite([kind]: MicroOperation): boolean {
  return kind === "w" || kind === "append";
}

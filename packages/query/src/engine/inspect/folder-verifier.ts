import { toHex } from "@kvs/codec/internal";
import { type Environment, KvsError, TurnBudget, isKvsError, within } from "@kvs/env/internal";
import type {
  Answers,
  IndexFinding,
  RequestOf,
  VerifiedCopy,
  VerifyProgress,
  VerifyReport,
} from "@kvs/protocol";
import { PAGE_BYTES, RowBytes, type Store, isStoreDamage } from "@kvs/txn/internal";
import { type ContinuousBackup } from "../open/backup-options.ts";
import { checkSomeIndexes, indexAdvice } from "./check-indexes.ts";

/** The length of a step. Closing waits for a step of pages, and each step of indexes has a snapshot of its own. */
const STEP_BYTES: number = 4 << 20;
/** The damaged pages, and the findings about indexes, that a report lists. */
const LISTED_MAX = 100;

interface FolderVerifierDependencies {
  readonly store: Store;
  readonly path: string;
  readonly backup: () => ContinuousBackup | undefined;
}

/** Verifies a store that has no other copy, while it serves: every page, every row, and then the indexes. One run goes on at a time. */
export class FolderVerifier {
  readonly #environment: Environment;
  readonly #deps: FolderVerifierDependencies;
  #newest: FolderRun | undefined;
  /** The callers of this run may not yet have fetched its verdict when another caller starts the next one. */
  #previous: FolderRun | undefined;
  #isClosed = false;

  constructor(environment: Environment, deps: FolderVerifierDependencies) {
    this.#environment = environment;
    this.#deps = deps;
  }

  /** @throws {KvsError} `TXN_CLOSED`. */
  async verify({ runId, waitMs }: RequestOf<"verify">): Promise<Answers["verify"]> {
    this.#requireOpen();
    const polled = [this.#newest, this.#previous].find(
      (run) => run !== undefined && run.id === runId,
    );
    if (polled !== undefined) {
      await within(this.#environment.clock, waitMs, polled.ended);
      this.#requireOpen();
      return { report: polled.report(), isPoll: true };
    }
    if (this.#newest?.isRunning !== true) {
      this.#previous = this.#newest;
      this.#newest = new FolderRun(this.#environment, this.#deps, () => this.#requireOpen());
    }
    return { report: this.#newest.report(), isPoll: false };
  }

  /** Ends the run, and waits until it has let go of the store. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#newest?.ended;
  }

  #requireOpen(): void {
    if (!this.#isClosed) return;
    const message = "the database is closed; open it, and verify again";
    throw new KvsError("TXN_CLOSED", message, { outcome: "none" });
  }
}

class FolderRun {
  readonly id: string;
  readonly ended: Promise<void>;
  readonly #environment: Environment;
  readonly #deps: FolderVerifierDependencies;
  readonly #requireOpen: () => void;
  readonly #startedMs: number;
  readonly #counts = { damagedPageCount: 0, rowsRead: 0, pagesRead: 0 };
  #damagedPages: readonly number[] = [];
  #findings: readonly IndexFinding[] = [];
  #progress = { phase: "pages" as VerifyProgress["phase"], doneBytes: 0, estimatedBytes: 0 };
  /** What ended the run before it had read everything. */
  #error: KvsError | undefined;
  #endedMs: number | undefined;

  constructor(environment: Environment, deps: FolderVerifierDependencies, requireOpen: () => void) {
    this.#environment = environment;
    this.#deps = deps;
    this.#requireOpen = requireOpen;
    this.id = toHex(environment.random.fill(new Uint8Array(8)));
    this.#startedMs = environment.clock.wallMs();
    this.ended = this.#run();
  }

  get isRunning(): boolean {
    return this.#endedMs === undefined;
  }

  async #run(): Promise<void> {
    try {
      await this.#readPages();
      await this.#readRows();
      await this.#checkIndexes();
      this.#progress.estimatedBytes = this.#progress.doneBytes;
    } catch (error) {
      if (!isKvsError(error)) throw error;
      this.#error = error;
    }
    this.#endedMs = this.#environment.clock.wallMs();
  }

  async #readPages(): Promise<void> {
    this.#begin("pages");
    for (let from: number | undefined = 0; from !== undefined;) {
      const found = await this.#deps.store.scrub(from, STEP_BYTES / PAGE_BYTES);
      this.#damagedPages = [...this.#damagedPages, ...found.damaged].slice(0, LISTED_MAX);
      this.#counts.damagedPageCount += found.damagedCount;
      this.#counts.pagesRead += found.readCount;
      await this.#pause((found.readCount + found.pendingCount) * PAGE_BYTES);
      from = found.next;
    }
  }

  async #readRows(): Promise<void> {
    const { store } = this.#deps;
    const row = new RowBytes();
    this.#begin("rows");
    for (const tree of store.trees().values()) {
      for await (const rows of store.scanBatches({ tree, isLent: true })) {
        let bytes = 0;
        for (let at = 0; at < rows.count; at++) bytes += rows.point(at, row).length;
        this.#counts.rowsRead += rows.count;
        await this.#pause(bytes);
      }
    }
  }

  async #checkIndexes(): Promise<void> {
    this.#begin("indexes");
    const options = { bytesMax: STEP_BYTES, pause: this.#pause };
    for (let from: number | undefined = 0; from !== undefined;) {
      const found = await checkSomeIndexes(this.#environment, this.#deps.store, {
        ...options,
        from,
      });
      this.#findings = [...this.#findings, ...found.findings].slice(0, LISTED_MAX);
      from = found.next;
    }
  }

  #begin(phase: VerifyProgress["phase"]): void {
    this.#progress = { phase, doneBytes: 0, estimatedBytes: this.#deps.store.stats().dataBytes };
  }

  readonly #pause = (bytes: number): Promise<void> | undefined => {
    this.#requireOpen();
    const progress = this.#progress;
    progress.doneBytes += bytes;
    progress.estimatedBytes = Math.max(progress.estimatedBytes, progress.doneBytes);
    return TurnBudget.of(this.#environment.clock).wait();
  };

  report(): VerifyReport {
    const copy: VerifiedCopy = {
      name: this.#deps.path,
      kind: "folder",
      isLeader: false,
      ...this.#state(),
      damagedPages: this.#damagedPages,
      ...this.#counts,
      isQuarantined: false,
    };
    const advice = this.#findings.map(indexAdvice);
    let verdict: VerifyReport["verdict"] = advice.length > 0 ? "failed" : "ok";
    if (copy.state === "damaged") {
      verdict = "failed";
      advice.unshift(
        "Check the disk, and restore a backup into a new folder with kvsctl backup restore. " +
          "Without a backup, export what can still be read.",
      );
    } else if (this.#error !== undefined) {
      if (verdict === "ok") verdict = "incomplete";
      advice.push(
        `The verification ended early with ${this.#error.code}. Fix the cause, and verify again.`,
      );
    }
    const backup = this.#deps.backup()?.status();
    const lastProofMs = backup?.lastProofMs;
    return {
      id: this.id,
      isScheduled: false,
      startedMs: this.#startedMs,
      ...(this.#endedMs !== undefined && { endedMs: this.#endedMs, verdict }),
      progress: { ...this.#progress },
      copies: [copy],
      indexFindings: this.#findings,
      ...(backup && { backup: lastProofMs === undefined ? {} : { lastProofMs } }),
      advice,
    };
  }

  #state(): Pick<VerifiedCopy, "state" | "reason"> {
    const error = this.#error;
    if (error !== undefined && isStoreDamage(error))
      return { state: "damaged", reason: error.message };
    if (this.#damagedPages.length > 0)
      return { state: "damaged", reason: "the page file has damaged pages" };
    if (error !== undefined) return { state: "not-compared", reason: error.message };
    return this.isRunning
      ? { state: "not-compared", reason: "the verification is still running" }
      : { state: "agrees" };
  }
}

import { fromHex, toHex } from "@kvs/codec/internal";
import {
  CancelSource,
  type Environment,
  TurnBudget,
  isKvsError,
  sleep,
  throwIfCanceled,
} from "@kvs/env/internal";
import { checkSomeIndexes, describePosition } from "@kvs/query/engine/internal";
import {
  PAGE_BYTES,
  type Snapshot,
  type Store,
  digestRows,
  isStoreDamage,
} from "@kvs/txn/internal";
import { isTransient } from "../replication/store-condition.ts";
import { type Action, LISTED_MAX, type Outcome, type Step, type Task } from "./verify-messages.ts";

/** The share of the time in which a throttled job works. Its waits for the disk count as work, so it takes less of the processor. */
const TIME_SHARE = 0.03;
/** Shorter rests are added up, because timers are too coarse for them. */
const REST_MS_MIN = 20;
/** A process that stood still has not worked, and a longer rest would look like a hung disk to the leader. */
const REST_MS_MAX = 2000;
const SCRUB_PAGES = 64;

/** One node's work on one step. */
export class Job {
  readonly step: Step;
  readonly stop: CancelSource = new CancelSource();
  doneBytes = 0;
  isHurried: boolean;
  outcome: Outcome | undefined;
  /** Set once the node has begun the action of the step, which each answer of the leader repeats. */
  acting: Promise<void> | undefined;
  readonly #environment: Environment;
  #resumedMs = 0;
  #owedMs = 0;
  #hasRetried = false;

  constructor(environment: Environment, step: Step) {
    this.#environment = environment;
    this.step = step;
    this.isHurried = step.bytesPerSecond === 0;
  }

  /** Reads what a task asks for, and closes the snapshot. A failure becomes an outcome, which has only the error's code. */
  async read(task: Exclude<Task, Action>, store: Store, snapshot: Snapshot): Promise<Outcome> {
    this.#resumedMs = this.#environment.clock.monotonicMs();
    try {
      throwIfCanceled(this.stop.signal);
      if (task.type === "rows") return await this.#digest(task, store, snapshot);
      snapshot.close();
      if (task.type === "pages") return await this.#scrub(task, store);
      const found = await checkSomeIndexes(this.#environment, store, {
        ...task,
        pause: this.#pause,
      });
      return { type: "indexes", ...found, findings: found.findings.slice(0, LISTED_MAX) };
    } catch (error) {
      if (!isKvsError(error)) throw error;
      if (isTransient(error) && !this.#hasRetried) {
        this.#hasRetried = true;
        return await this.read(task, store, snapshot);
      }
      return {
        type: isStoreDamage(error) ? "damaged" : "missed",
        reason: `it cannot read its store (${error.code})`,
      };
    } finally {
      snapshot.close();
    }
  }

  async #digest(task: Task & { type: "rows" }, store: Store, snapshot: Snapshot): Promise<Outcome> {
    const environment = this.#environment;
    const after = task.after && { tree: task.after.tree, key: fromHex(task.after.key)! };
    const digest = await digestRows(environment, store, {
      ...task,
      after,
      snapshot,
      pause: this.#pause,
    });
    const moment = { store, snapshot, turns: TurnBudget.of(environment.clock) };
    const row = task.partBytes === 0 ? digest.parts[0]?.last : undefined;
    const parts = digest.parts.map(({ last, hash, rowCount, bytes }) => ({
      last: { tree: last.tree, key: toHex(last.key) },
      hash: toHex(hash),
      rowCount,
      bytes,
    }));
    return {
      type: "rows",
      parts,
      isEnd: digest.isEnd,
      place: row && (await describePosition(moment, row)),
    };
  }

  async #scrub({ from, count }: Task & { type: "pages" }, store: Store): Promise<Outcome> {
    const sum = { damaged: [] as number[], damagedCount: 0, readCount: 0 };
    let next: number | undefined = from;
    while (next !== undefined && next < from + count) {
      const pageCount = Math.min(SCRUB_PAGES, from + count - next);
      const found = await store.scrub(next, pageCount);
      sum.damaged = [...sum.damaged, ...found.damaged].slice(0, LISTED_MAX);
      sum.damagedCount += found.damagedCount;
      sum.readCount += found.readCount;
      await this.#pause(pageCount * PAGE_BYTES);
      ({ next } = found);
    }
    return { type: "pages", ...sum, isEnd: next === undefined };
  }

  readonly #pause = async (bytes: number): Promise<void> => {
    const { clock } = this.#environment;
    throwIfCanceled(this.stop.signal);
    this.doneBytes += bytes;
    if (this.isHurried) return;
    const workedMs = clock.monotonicMs() - this.#resumedMs;
    this.#owedMs +=
      Math.max(workedMs / TIME_SHARE, (1000 * bytes) / this.step.bytesPerSecond) - workedMs;
    if (this.#owedMs >= REST_MS_MIN) {
      await sleep(clock, Math.min(this.#owedMs, REST_MS_MAX), this.stop.signal);
      this.#owedMs = 0;
    }
    this.#resumedMs = clock.monotonicMs();
  };
}

/** What earlier releases exported, and how it is turned into what the package uses. */
import type { Clock } from "@kvs/env";
import type { Mutation } from "./commit/batch-format.ts";
import {
  type Commit,
  type CommitDependency,
  type CommitLog,
  type Route,
  type WriteNumber,
  reportOutcome,
  simpleCommitLog,
} from "./commit/commit-log.ts";
import type { Timestamp } from "./timestamp.ts";
import type {
  CatalogDependency,
  DerivedWrite,
  SecondaryWrites,
} from "./transactions/evaluation.ts";
import type { TransactionsConfig } from "./transactions/transactions.ts";
import type { TwoPhaseCommitDependencies } from "./transactions/two-phase-commit.ts";

/** @deprecated Use `CommitLog`. */
export interface CommitPipe {
  /**
   * Whether a batch is applied to the store before it is synced to disk, like
   * `CommitLog.appliesBeforeSync`.
   */
  readonly tellsPlaces?: boolean;
  /**
   * Appends a batch like `CommitLog.append`, and returns a promise of the outcome.
   *
   * @param origin The object that was passed to `Transactions.write` or `Transaction.commit`,
   *   unless that object is a pipe.
   */
  propose(
    batch: Uint8Array,
    origin?: object,
    writer?: BatchWriter,
  ): Promise<{ readonly version: Timestamp }>;
  /**
   * Returns whether `proposeBlind` may be called with this batch now, like
   * `ReplicatedCommitLog.acceptsBlind`.
   */
  takesBlind?(batch: Uint8Array): boolean;
  /** Appends a batch whose key is not locked, like `ReplicatedCommitLog.appendBlind`. */
  proposeBlind?(batch: Uint8Array, origin: object, writer: BlindWriter): void;
  sync?(): Promise<void>;
  nowMs?(): number;
}

/** @deprecated Use `Commit`, whose listener has `onApplied` in place of `onPlaced`. */
export interface BatchWriter {
  onPlaced(): void;
  readonly link?: BatchLink | undefined;
}

/** @deprecated Use `CommitDependency`, and `CommitListener.onProposed`. */
export interface BatchLink extends CommitDependency {
  readonly after: readonly BatchLink[] | undefined;
  onProposed(version: Timestamp): void;
}

/** @deprecated Use `CommitListener`. */
export interface BlindWriter {
  onCommitted?(version: Timestamp): boolean;
  onPublished(version: Timestamp): void;
  onFailed(error: unknown): void;
}

/** @deprecated Use `Evaluator`. */
export type Evaluate = () => Evaluated | Promise<Evaluated>;

/** @deprecated Use `Evaluation`, which may also be a `DependentWrite`. */
export type Evaluated = readonly Mutation[] | DerivedWrite;

/** @deprecated Use `CatalogDependency`. */
export type WriteBasis = CatalogDependency;

/** @deprecated Use `SecondaryWrites`. */
export type FurtherRows = SecondaryWrites;

/** @deprecated Use `TransactionsConfig`, which has a `log` in place of the `pipe`. */
export interface TransactionsOptions extends Omit<TransactionsConfig, "log"> {
  readonly pipe: CommitPipe;
}

/** @deprecated Use `TwoPhaseCommitDependencies`, which has a `log` in place of the `pipe`. */
export interface TwoPhaseCommitParts extends Omit<TwoPhaseCommitDependencies, "log"> {
  readonly pipe: CommitPipe;
}

/**
 * A client-assigned sequence number, which ensures that a cluster commits a write at most once. For
 * compatibility with earlier releases, it may also be a `CommitPipe` to use for this write only, or
 * any other object, which is passed to the pipe as `origin`.
 */
export type Via = WriteNumber | CommitPipe | object;

/**
 * Wraps a `CommitPipe` as a commit log. If the pipe has no `nowMs`, the time comes from the clock
 * and the store.
 */
export function commitLogOf(
  pipe: CommitPipe,
  clock: Clock,
  store: { readonly publishedTs: Timestamp },
): CommitLog {
  const simple = simpleCommitLog(clock, store, (commit) => propose(pipe, commit));
  const log: CommitLog = {
    ...simple,
    acceptsBlind: (batch) => pipe.takesBlind?.(batch) === true,
    appendBlind: ({ batch, number, listener }) => pipe.proposeBlind!(batch, number!, listener),
    sync: () => pipe.sync?.(),
    nowMs: () => pipe.nowMs?.() ?? simple.nowMs(),
  };
  return pipe.tellsPlaces === true ? { ...log, appliesBeforeSync: true } : log;
}

/** An origin travels in place of a number. Only the pipe that it is meant for looks at it. */
export function routeOf(via: Via | undefined): Route {
  if (via === undefined || !("propose" in via))
    return { number: via as WriteNumber | undefined, log: undefined };
  const append = (commit: Commit): void => reportOutcome(propose(via, commit), commit.listener);
  return { number: undefined, log: { append } };
}

function propose(pipe: CommitPipe, commit: Commit): ReturnType<CommitPipe["propose"]> {
  const { batch, number, dependency, listener } = commit;
  const onProposed = (version: Timestamp): void => listener.onProposed(version);
  // The dependency itself becomes the link, so that a pipe finds the same object in the `after` of later links.
  const link = dependency && (Object.assign(dependency, { onProposed }) as BatchLink);
  return pipe.propose(batch, number, { onPlaced: () => listener.onApplied(), link });
}

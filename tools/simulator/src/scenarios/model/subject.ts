/**
 * A collection with some keys, and the model of both. One client at a time holds a subject and writes to it, so its model is
 * exact at every isolation level. Other clients change its indexes and follow it meanwhile.
 *
 *   not set up ─▶ settled ─▶ pending ─▶ settled
 *        ▲           │          │ the answer is lost: the next holder reads what has happened
 *        └── drop ───┘          ▼
 *                            pending, until the write is seen or can no longer take effect
 */
import { type Environment } from "@kvs/env";
import type { Setup } from "./feature.ts";
import { emptyState } from "./state.ts";
import { Timeline } from "./timeline.ts";
import type { Turn } from "./turn.ts";
import { shorten } from "./values.ts";

/** A write that was sent, and whose answer has not come. */
export interface Pending {
  /** The place in the timeline of the moment before it. */
  readonly from: number;
  /** The process that sent it. */
  readonly environment: Environment;
  /** Whether the database goes on by itself once the first of its moments is reached, as expiry does. */
  readonly goesOn: boolean;
}

/** A report shows so many operations, the last two of them whole. */
const OPERATIONS_SHOWN = 14;

export class Subject {
  readonly setup: Setup;
  readonly timeline: Timeline;
  /** The subject of the same name in the other database. */
  twin: Subject | undefined;
  /** Whether its collection exists with its options and fixed indexes. */
  isSetUp = false;
  /** The process of the client that has it. */
  holder: Environment | undefined;
  pending: Pending | undefined;
  /** The drops, renames and replacements of its collection that have been sent. */
  moveCount = 0;
  /** The rest of a change that takes several requests. Each holder runs it until it has succeeded once. */
  repair: ((turn: Turn) => Promise<void>) | undefined;
  /** Checks that wait until the versions of the newest moments are known. */
  readonly deferred: (() => void)[] = [];
  /** What features keep between their steps, by a name of their choice. */
  readonly kept: Map<string, unknown> = new Map();
  /** The latest operations. Their texts are only made for a report. */
  readonly #operations: (() => string)[] = [];

  constructor(setup: Setup) {
    this.setup = setup;
    this.timeline = new Timeline(emptyState(setup));
  }

  note(operation: () => string): void {
    if (this.#operations.push(operation) > OPERATIONS_SHOWN) this.#operations.shift();
  }

  /** The lines of a report that say what this subject is, and what was last done to it. */
  describe(): string {
    const { name, kind, features, indexes, scope, isElsewhere } = this.setup;
    const listed = indexes.map((index) => `${index.name}${index.isFixed ? "" : " (at times)"}`);
    return [
      `  collection ${name}${isElsewhere ? " of the other database" : ""}: ${kind.name} ${JSON.stringify(kind.options)}, scope ${JSON.stringify(scope)}`,
      `  features: ${features.map((feature) => feature.name).join(", ")}`,
      `  indexes: ${listed.join(", ")}`,
      "  last operations:",
      ...this.#operations.map(
        (operation, at, { length }) =>
          `    ${shorten(operation(), at >= length - 2 ? Infinity : undefined)}`,
      ),
    ].join("\n");
  }
}

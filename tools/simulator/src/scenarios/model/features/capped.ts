/**
 * Tailable cursors, and changes of the limits of a capped collection. The model evicts in state.ts.
 *
 * A cursor gives every document that was inserted behind its position, or fails with `HISTORY_LOST`. It fails if and only
 * if such a document was evicted.
 */
import { isKvsError } from "@kvs/env";
import { drawCap } from "../collection-kinds.ts";
import { drawCollation } from "../draws.ts";
import { type Feature, isCaseless } from "../feature.ts";
import { drawFilter, matches } from "../filters.ts";
import { judgeValue } from "../judges.ts";
import { repair } from "../settle.ts";
import type { Turn } from "../turn.ts";
import { type Fields, bsonBytes, present, show } from "../values.ts";
import { insertMany } from "../writes.ts";

const PROMISE = "a tailable cursor gives everything, or an error";
/** A step of a cursor reads the newest state. One that is owed a document and takes this many steps has missed it. */
const STEPS_MAX = 4;

/** A tailable cursor, which is only asked for what it owes. So the model knows where it stands. */
class Tail {
  /** The number of the last document that it has passed; `undefined` before its first step. */
  position: number | undefined;
  readonly #turn: Turn;
  readonly #filter: Fields;
  readonly #isCaseless: boolean;
  readonly #cursor: AsyncGenerator;
  #stepsLeft = Infinity;
  #waiting: Promise<unknown> | undefined;

  constructor(turn: Turn) {
    const draw = turn.drawFrom();
    const [filter, collation] = [
      turn.random.chance(0.5) ? {} : drawFilter(draw),
      drawCollation(draw),
    ];
    turn.subject.note(() => `tail ${show({ filter, collation })}`);
    [this.#turn, this.#filter, this.#isCaseless] = [
      turn,
      filter,
      isCaseless(turn.setup, collation),
    ];
    const signal = Object.defineProperty({ aborted: false }, "aborted", {
      get: () => this.#stepsLeft-- <= 0,
    });
    this.#cursor = turn
      .placeOf(turn.present)
      .collection.find(present({ filter, collation }) as object)
      .tail({ signal });
  }

  /** @returns False if it was overtaken. */
  async catchUp(): Promise<boolean> {
    const [turn, position] = [this.#turn, this.position];
    const { rows, evicted } = turn.subject.timeline.state;
    if (position !== undefined && evicted > position) {
      await this.#expect("HISTORY_LOST", evicted);
      turn.reach(evicted === position + 1 ? "tail overtaken by one" : "tail overtaken");
      return false;
    }
    const unseen = [...rows.values()].filter(({ number }) => number > (position ?? 0));
    const owed = unseen.filter(({ document }) => matches(this.#filter, document, this.#isCaseless));
    for (const { document } of owed) await this.#expect(document, evicted);
    if (owed.length === 0) return true;
    turn.reach(evicted === position ? "tail nearly overtaken" : "tail");
    this.position = unseen.at(-1)!.number;
    return true;
  }

  /** Without a filter, a cursor that waits stays where it is until the next insert. */
  wait(): void {
    if (this.position === undefined || Object.keys(this.#filter).length > 0) return;
    this.#stepsLeft = Infinity;
    this.#waiting ??= this.#pull();
  }

  close(): void {
    this.#stepsLeft = 0;
  }

  #pull(): Promise<unknown> {
    return this.#cursor.next().then(
      ({ value }): unknown => value,
      (error: unknown) => error,
    );
  }

  async #expect(wanted: unknown, evicted: number): Promise<void> {
    this.#stepsLeft = STEPS_MAX;
    const found = await (this.#waiting ?? this.#pull());
    this.#waiting = undefined;
    if (found instanceof Error && !isKvsError(found, "HISTORY_LOST")) throw found;
    const problem = judgeValue(isKvsError(found) ? found.code : found, wanted);
    this.#turn.broke(
      PROMISE,
      problem && `behind insert ${this.position}, with ${evicted} evicted, it ${problem}`,
    );
  }
}

async function tail(turn: Turn): Promise<void> {
  const cursor = new Tail(turn);
  try {
    for (let left = 2 + turn.random.below(4); (await cursor.catchUp()) && left > 0; left--) {
      if (turn.random.chance(0.4)) cursor.wait();
      await writeNearBoundary(turn, cursor.position);
    }
  } finally {
    cursor.close();
  }
}

/** Often an insert that evicts the last document that the cursor has seen, or one more. */
function writeNearBoundary(turn: Turn, position: number | undefined): Promise<void> {
  const { random } = turn;
  const { cap, inserted } = turn.subject.timeline.state;
  if (position === undefined || cap.max > 30 || random.chance(0.5)) return turn.write();
  const count = Math.max(1, cap.max - (inserted - position) + random.below(2));
  return turn.write({ name: "insertMany", write: insertMany(turn.drawFrom(), count) });
}

/** Often to exactly the bytes that are stored with some newer documents, or one fewer. */
async function changeLimits(turn: Turn): Promise<void> {
  const { random, subject, setup } = turn;
  const draw = turn.drawFrom();
  const write = insertMany(draw, 1);
  const [, , added] = write.request as [unknown, unknown, object[]];
  const kept = [...draw.documents.slice(random.below(draw.documents.length + 1)), ...added];
  const size = kept.reduce((sum, document) => sum + bsonBytes(document), 0) - random.below(2);
  const cap = { ...drawCap(random), ...(random.chance(0.6) && { size }) };
  subject.note(() => `change the limits to ${show(cap)}`);
  // No read shows whether a lost change has taken effect, so it is repeated until it is answered.
  subject.repair = async ({ client }) =>
    void (await client.database.changeCollection(setup.name, cap));
  subject.timeline.add({ ...draw.state, cap });
  await repair(turn);
  await turn.write({ name: "insertMany", write });
  turn.reach("changed cap");
}

export const capped: Feature = {
  name: "capped",
  fits: ({ options }) => options.capped === true,
  isImplied: true,
  steps: [
    { name: "tail", weight: 10, take: tail },
    { name: "changed cap", weight: 2, take: changeLimits },
  ],
};

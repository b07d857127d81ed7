/**
 * Says which tenant pays for a stored answer. The rows of answers name only a session, and their keys cannot change, because a
 * repeated write may reach a leader of another release. So each answer of a tenant has a mark, and a tenant's marks lie together.
 *
 *   key    space 6, length of the owner (1), owner, the row key of the answer's part 0
 *   value  nothing
 *
 * 1. A mark is written in the batch that makes its answer's row. A session that replaces its answer keeps its mark.
 * 2. A mark is removed some minutes after that row, under the row's lock, so a session that returns meanwhile keeps it too.
 */
import { ByteWriter, encodeUtf8 } from "@kvs/codec/internal";
import { assert } from "@kvs/env/internal";
import { type KeyInterval, type Mutation } from "@kvs/txn";
import { BackgroundTask } from "./background-task.ts";
import { type RowStore } from "./row-store.ts";
import { SPACE_ANSWER_OWNERS, SPACE_BYTES, rowRange } from "./rows.ts";

const SWEEP_MS = 300_000;
const WHOLE_SPACE = rowRange(SPACE_ANSWER_OWNERS, undefined, undefined);
const NOTHING = new Uint8Array(0);

export class AnswerOwners {
  readonly #rows: RowStore;
  readonly #sweeps: BackgroundTask;

  constructor(rows: RowStore) {
    this.#rows = rows;
    this.#sweeps = new BackgroundTask(rows.clock, () => this.#sweep());
  }

  /** Begins to remove what earlier leaders have stored. */
  async start(): Promise<void> {
    for await (const rows of this.#rows.walk({ ...WHOLE_SPACE, limit: 1 })) {
      if (rows.length > 0) this.#sweeps.wake(SWEEP_MS);
    }
  }

  stop(): Promise<void> {
    return this.#sweeps.stop();
  }

  /** The mark for the answer whose part 0 has this key. */
  mark(owner: string, answerKey: Uint8Array): Mutation {
    this.#sweeps.wake(SWEEP_MS);
    return { type: "put", key: markKey(owner, answerKey), value: NOTHING };
  }

  async #sweep(): Promise<number | undefined> {
    let keptCount = 0;
    for await (const rows of this.#rows.walk(WHOLE_SPACE)) {
      const unused = await this.#unused(rows.map(({ key }) => key));
      keptCount += rows.length - unused.length;
      await this.#rows.deleteNotes(unused, answerKeyOf, (marks) => this.#unused(marks));
    }
    return keptCount > 0 ? SWEEP_MS : undefined;
  }

  async #unused(marks: readonly Uint8Array[]): Promise<Uint8Array[]> {
    const unused: Uint8Array[] = [];
    for (const key of marks) {
      await this.#rows.budget.wait();
      if ((await this.#rows.readForWrite(answerKeyOf(key))) === undefined) unused.push(key);
    }
    return unused;
  }
}

/** The marks of one owner. No row key begins with ff. */
export function marksOf(owner: string): KeyInterval {
  return { gte: markKey(owner, NOTHING), lt: markKey(owner, Uint8Array.of(0xff)) };
}

/** The row key of part 0 of the answer that a mark stands for. */
export function answerKeyOf(mark: Uint8Array): Uint8Array {
  return mark.subarray(SPACE_BYTES + 1 + mark[SPACE_BYTES]!);
}

function markKey(owner: string, answerKey: Uint8Array): Uint8Array {
  const name = encodeUtf8(owner);
  assert(name.length <= 0xff, "the length of an owner fits a byte");
  const writer = new ByteWriter({ initialBytes: SPACE_BYTES + 1 + name.length + answerKey.length });
  writer.u32be(SPACE_ANSWER_OWNERS);
  writer.u8(name.length);
  writer.bytes(name);
  writer.bytes(answerKey);
  return writer.view();
}

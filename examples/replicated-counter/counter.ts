import {
  type EntryBatch,
  gatherSnapshot,
  lastIndexOf,
  payloadAt,
  type StateMachine,
} from "kvsdb/raft";

/** The replicated state. Every node applies the same commands in the same order, and so reaches the same value. */
export class Counter implements StateMachine<number[]> {
  value = 0;

  /** Each command is an amount to add. Its result, the new value, goes to the caller of `submit`. */
  apply(batch: EntryBatch): number[] {
    const results: number[] = [];
    for (let index = batch.firstIndex; index <= lastIndexOf(batch); index++) {
      // Raft's own entries, such as the first one of a new leader, carry no command.
      if (batch.kind === "command") this.value += decode(payloadAt(batch, index));
      results.push(this.value);
    }
    return results;
  }

  /** A snapshot lets Raft drop old entries from its log. */
  snapshot(): Uint8Array[] {
    return [encode(this.value)];
  }

  async restore(snapshot: AsyncIterable<Uint8Array>): Promise<void> {
    this.value = decode(await gatherSnapshot(snapshot));
  }
}

export function encode(value: number): Uint8Array {
  return new TextEncoder().encode(String(value));
}

function decode(bytes: Uint8Array): number {
  return Number(new TextDecoder().decode(bytes));
}

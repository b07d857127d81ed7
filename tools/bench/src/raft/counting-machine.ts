import {
  countOf,
  type EntryBatch,
  gatherSnapshot,
  type SnapshotStream,
  type StateMachine,
} from "@kvs/raft/internal";

/** The cheapest state there is: how many commands it was given. Measures are of Raft, not of a state. */
export class CountingMachine implements StateMachine {
  count = 0;

  apply(batch: EntryBatch): void {
    if (batch.kind === "command") this.count += countOf(batch);
  }

  snapshot(): SnapshotStream {
    return [new TextEncoder().encode(String(this.count))];
  }

  async restore(image: AsyncIterable<Uint8Array>): Promise<void> {
    this.count = Number(new TextDecoder().decode(await gatherSnapshot(image)));
  }
}

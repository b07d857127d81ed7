import { join } from "node:path";
import { openWal, type Wal } from "kvsdb/wal";

/** Stores events durably, and delivers each of them at least once, in order. */
export class Outbox {
  readonly #events: Wal;
  /** A second log, whose last record says where delivery continues. */
  readonly #progress: Wal;

  private constructor(events: Wal, progress: Wal) {
    this.#events = events;
    this.#progress = progress;
  }

  static async open(folder: string): Promise<Outbox> {
    return new Outbox(
      await openWal(join(folder, "events")),
      await openWal(join(folder, "progress")),
    );
  }

  /** Resolves with the event's id once the event is on disk. */
  add(event: Uint8Array): Promise<number> {
    return this.#events.write(event);
  }

  /**
   * Calls `deliver` for each undelivered event, and then waits for new ones. After a crash, the last
   * event may be delivered again, with the same id.
   */
  async relay(deliver: (id: number, event: Uint8Array) => Promise<void>): Promise<void> {
    const saved = await this.#progress.last();
    const from = saved && Number(Buffer.from(saved.payload).toString());
    for await (const { position, next, payload } of this.#events.records({ from, follow: true })) {
      await deliver(position, payload);
      // Save the progress before truncating, so that a restart never asks for removed events.
      const newest = await this.#progress.write(Buffer.from(String(next)));
      await this.#progress.truncateBefore(newest);
      await this.#events.truncateBefore(next);
    }
  }
}

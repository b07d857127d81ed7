import { type Socket } from "node:net";
import { setTimeout as wait } from "node:timers/promises";

/** The bytes of one connection that may be under way, like a window of TCP. At 80 ms that allows 100 MB a second. */
const WINDOW_BYTES: number = 8 << 20;

/**
 * What one host sends to another. When it is silent nothing arrives and nobody is told, as if every packet
 * were dropped; what was sent meanwhile arrives when it is open again, as packets do that are sent anew.
 */
export class Way {
  /** How long each byte takes. Later bytes do not wait for earlier ones to arrive, so the delay does not limit the rate. */
  delayMs = 0;
  /** All that the sender has sent. */
  sentBytes = 0;
  #opening: PromiseWithResolvers<void> | undefined;

  silence(): void {
    this.#opening ??= Promise.withResolvers();
  }

  open(): void {
    this.#opening?.resolve();
    this.#opening = undefined;
  }

  /** Carries all bytes from one socket to another, in their order, and then its end. */
  async carry(from: Socket, to: Socket): Promise<void> {
    let arrived: Promise<unknown> = Promise.resolve();
    let travelingBytes = 0;
    const send = (deliver: () => unknown): void => {
      const dueMs = performance.now() + this.delayMs;
      arrived = arrived.then(() => this.#pass(dueMs)).then(deliver);
    };
    try {
      // Each turn takes all that has arrived. The socket stays open: the other way may go on.
      for await (const chunk of from.iterator({ destroyOnReturn: false })) {
        const bytes = chunk as Buffer;
        this.sentBytes += bytes.length;
        travelingBytes += bytes.length;
        send(async () => {
          await new Promise<unknown>((taken) => void to.write(bytes, taken));
          travelingBytes -= bytes.length;
        });
        if (travelingBytes > WINDOW_BYTES) await arrived;
      }
      send(() => to.end());
    } catch {
      send(() => to.resetAndDestroy()); // the sender broke the connection, or died
    }
    await arrived;
  }

  async #pass(dueMs: number): Promise<void> {
    // A timer may fire up to a millisecond early.
    for (let leftMs; (leftMs = dueMs - performance.now()) > 0;) await wait(leftMs);
    while (this.#opening !== undefined) await this.#opening.promise;
  }
}

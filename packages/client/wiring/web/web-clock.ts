import { type Clock, type Timer } from "@kvs/env";

/** What only some platforms have. A timer of Node.js and Bun is an object; that of Deno may be a number. */
interface Extras {
  readonly Deno?: { refTimer(timer: unknown): void; unrefTimer(timer: unknown): void };
}

/**
 * The clock of a web platform. Timers that are due within the same millisecond may run in any order, which a client does
 * not mind.
 */
export class WebClock implements Clock {
  readonly #deferred: (() => void)[] = [];
  /** Open only while actions wait, because an open port keeps a process alive. */
  #channel: InstanceType<typeof MessageChannel> | undefined;

  monotonicMs(): number {
    return performance.now();
  }

  wallMs(): number {
    return Date.now();
  }

  schedule(delayMs: number, action: () => void): Timer {
    const dueMs = performance.now() + delayMs;
    let isKept = true;
    const keepProcess = (isNeeded: boolean): void => {
      isKept = isNeeded;
      if (typeof timer === "object") timer[isNeeded ? "ref" : "unref"]();
      else (globalThis as Extras).Deno?.[isNeeded ? "refTimer" : "unrefTimer"](timer);
    };
    const run = (): void => {
      // A platform rounds its clocks, and so may wake a little early.
      const leftMs = dueMs - performance.now();
      if (leftMs <= 0) action();
      else {
        timer = setTimeout(run, Math.ceil(leftMs));
        keepProcess(isKept);
      }
    };
    let timer = setTimeout(run, Math.ceil(delayMs));
    return { cancel: () => clearTimeout(timer), keepProcess };
  }

  /** Takes a message, not a timer: browsers delay nested timers by 4 ms, and those of a hidden tab by up to a minute. */
  defer(action: () => void): void {
    if (this.#channel === undefined) {
      this.#channel = new MessageChannel();
      this.#channel.port1.addEventListener("message", () => this.#runNext());
      this.#channel.port1.start();
    }
    this.#deferred.push(action);
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- A port has no target origin.
    this.#channel.port2.postMessage(0);
  }

  #runNext(): void {
    try {
      this.#deferred.shift()!();
    } finally {
      if (this.#deferred.length === 0) {
        this.#channel!.port1.close();
        this.#channel = undefined;
      }
    }
  }
}

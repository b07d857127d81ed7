import type { Environment } from "@kvs/env";
import type { Handler } from "../command.ts";

/** A command, and what its session has to know of it. */
export interface HandlerEntry {
  readonly handler: Handler;
  /** `none`: it reaches no data. `admin`: it changes collections or indexes. */
  readonly access: "read" | "write" | "admin" | "none";
  /** Whether a driver may send it again under the same `txnNumber`. */
  readonly isRetryable: boolean;
  readonly isAllowedInTransaction: boolean;
}

/** The commands that reach data or describe the server, and the cursors that they leave open. */
export class Handlers {
  readonly #entries = new Map<string, HandlerEntry>();

  constructor(_environment: Environment) {
    const entry = { access: "none", isRetryable: false, isAllowedInTransaction: false } as const;
    this.#entries.set("ping", { ...entry, handler: () => ({}) });
  }

  get names(): readonly string[] {
    return [...this.#entries.keys()];
  }

  find(name: string): HandlerEntry | undefined {
    return this.#entries.get(name);
  }

  async close(): Promise<void> {}
}

import { type RunContext } from "./suite.ts";

/** What is measured, once it is open: a server with a client, say. */
export interface Subject {
  close(): Promise<void>;
}

/**
 * The subjects of a run. Each row has one of its own, but for those of a quick run, which share theirs until its
 * end: to start a server takes longer than to show that it works.
 */
export class Subjects {
  readonly #isShared: boolean;
  readonly #opened = new Map<unknown, Subject>();

  constructor(isShared: boolean) {
    this.#isShared = isShared;
  }

  /** @param open Whose rows share what it opens. Returns a text if there is nothing to open. */
  async open<T extends Subject | string>(
    open: (context: RunContext) => Promise<T>,
    context: RunContext,
  ): Promise<T> {
    const before = this.#opened.get(open);
    if (before !== undefined) return before as T;
    const opened = await open(context);
    if (this.#isShared && typeof opened !== "string") this.#opened.set(open, opened);
    return opened;
  }

  /** The one subject of this class, which all rows share until the end of any run. */
  keep<T extends Subject>(kind: new () => T): T {
    if (!this.#opened.has(kind)) this.#opened.set(kind, new kind());
    return this.#opened.get(kind) as T;
  }

  /** A row is done with it. */
  async release(subject: Subject): Promise<void> {
    if (!this.#isShared) await subject.close();
  }

  /** The run is over. */
  async close(): Promise<void> {
    for (const subject of this.#opened.values()) await subject.close();
  }
}

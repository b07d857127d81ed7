import { type ChildProcessWithoutNullStreams } from "node:child_process";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { expect, onTestFinished } from "vitest";
import { type Kubernetes, POLL } from "./kubernetes.ts";
import type { Access, Progress, Protocol } from "./load-main.ts";

/** Drives load-main.ts, which ends with the test. */
export class Load {
  readonly #process: ChildProcessWithoutNullStreams;
  readonly #answers: AsyncIterator<string>;
  readonly #messages: Promise<string>;

  constructor(kubernetes: Kubernetes, access: Access) {
    const main = join(import.meta.dirname, "load-main.ts");
    this.#process = kubernetes.spawn([process.execPath, main, JSON.stringify(access)]);
    this.#process.stdin.on("error", () => {}); // The next answer is missing then, with the cause.
    this.#answers = createInterface({ input: this.#process.stdout })[Symbol.asyncIterator]();
    this.#messages = text(this.#process.stderr);
    onTestFinished(() => this.close());
  }

  async start(): Promise<this> {
    await this.ask("write");
    await this.advance();
    return this;
  }

  /** Waits until both protocols have written again. @returns the ids of all acknowledged writes. */
  async advance(): Promise<string[]> {
    const before = await this.ask<Progress>("count");
    let now = before;
    await expect
      .poll(async () => {
        now = await this.ask<Progress>("count");
        const hasWritten = (protocol: Protocol): boolean =>
          now.written[protocol].length > before.written[protocol].length + 1;
        return (hasWritten("kvs") && hasWritten("mongodb")) || now.errors.slice(-3);
      }, POLL)
      .toBe(true);
    return Object.values(now.written).flat();
  }

  /** Shows that the cluster still takes writes, and stops writing. */
  async stop(): Promise<{ written: string[]; errors: string[] }> {
    await this.advance();
    const { written, errors } = await this.ask<Progress>("stop");
    return { written: Object.values(written).flat(), errors };
  }

  /** Stops, and gives the acknowledged writes that are lost, and the errors that the application saw. */
  async finish(): Promise<{ lost: string[]; errors: string[] }> {
    const { written, errors } = await this.stop();
    return { lost: await this.missing(written), errors };
  }

  /** Ends the application without waiting for its requests. */
  close(): void {
    this.#process.stdin.end();
  }

  /** The ids that one of the protocols does not find. */
  async missing(ids: readonly string[]): Promise<string[]> {
    const found = Object.values(await this.ask<Record<Protocol, string[]>>("read")).map(
      (list) => new Set(list),
    );
    return ids.filter((id) => found.some((set) => !set.has(id)));
  }

  async ask<T>(command: "write" | "count" | "stop" | "read"): Promise<T> {
    this.#process.stdin.write(`${command}\n`);
    const { done, value } = await this.#answers.next();
    if (done === true) throw new Error(`The application has ended: ${await this.#messages}`);
    return JSON.parse(value) as T;
  }
}

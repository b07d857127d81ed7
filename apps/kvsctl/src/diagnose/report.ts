import { isKvsError } from "@kvs/env";

/** What an error means for a report. Its own message stays out, because it may name an account or quote a URL. */
const ADVICE: Readonly<Record<string, string>> = {
  CONNECTION_FAILED: "the node is unreachable; on its machine, run kvsctl diagnose --data-dir",
  DEADLINE_EXCEEDED: "the node did not respond in time; raise --timeout",
  FORBIDDEN: "the account lacks a required permission; grant it the role monitor",
  NOT_LEADER: "the node has no data; a witness does not serve clients",
  PROTOCOL_UNKNOWN_CODE: "the node runs an older release",
  UNAUTHENTICATED: "the node rejected the login",
};

/** The files of a bug report, and what could not be had. */
export class Report {
  /** By their paths within the archive. */
  readonly files: Map<string, string> = new Map();
  readonly missing: { readonly part: string; readonly reason: string }[] = [];

  addJson(path: string, value: unknown): void {
    this.files.set(path, `${JSON.stringify(value, undefined, 2)}\n`);
  }

  addLines(path: string, values: readonly unknown[]): void {
    this.files.set(path, values.map((value) => `${JSON.stringify(value)}\n`).join(""));
  }

  /** Runs `gather`. If a node or a file fails it, the report says that `part` is missing. */
  async attempt<T>(part: string, gather: () => Promise<T>): Promise<T | undefined> {
    try {
      return await gather();
    } catch (error) {
      this.noteMissing(part, error);
      return undefined;
    }
  }

  /** @throws `error`, unless it is a failure of a node or a file. */
  noteMissing(part: string, error: unknown): void {
    const { code, syscall } = error as NodeJS.ErrnoException;
    if (code === undefined || (!isKvsError(error) && syscall === undefined)) throw error;
    const advice = Object.hasOwn(ADVICE, code) ? `: ${ADVICE[code]}` : "";
    this.missing.push({ part, reason: code + advice });
  }
}

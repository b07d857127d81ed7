import { type Environment, isKvsError, sleep } from "@kvs/env";
import { auditError } from "./audit-error.ts";
import { type AuditFile, type AuditPosition, type AuditRecord } from "./audit-format.ts";
import { type AuditLine, readLines, requireAuditFiles } from "./audit-lines.ts";

export interface ReadAuditOptions {
  readonly directory: string;
  /** Begins after this record. Default: at the oldest. */
  readonly after?: AuditPosition | undefined;
  /** Whether to wait for new records, for ever. Default: false. */
  readonly follow?: boolean | undefined;
}

/** What reading comes to. */
export type AuditItem =
  | { readonly type: "record"; readonly record: AuditRecord; readonly text: string }
  /** A line that is no record, or a record whose number is not the next one. That record follows. */
  | { readonly type: "damage"; readonly file: string; readonly afterSeq: number }
  /** All that is there has been read. */
  | { readonly type: "end" };

/** As often as the server writes. */
const FOLLOW_MS = 200;

/**
 * The records of an audit log in their order, across its files. Hashes are not checked. A line that is being written, or
 * that a crash tore, is left for later.
 *
 * @throws {KvsError} `AUDIT_NO_POSITION` if `after`, or later the last record that was read, is not in the log;
 *   `AUDIT_UNREADABLE`; `DISK_…`.
 */
export async function* readAudit(
  environment: Environment,
  options: ReadAuditOptions,
): AsyncGenerator<AuditItem> {
  const reader = new AuditReader(environment, options);
  for (;;) {
    yield* reader.readOn();
    yield { type: "end" };
    if (options.follow !== true) return;
    await sleep(environment.clock, FOLLOW_MS);
  }
}

class AuditReader {
  readonly #environment: Environment;
  readonly #directory: string;
  #last: AuditPosition | undefined;
  /** Where the line of `#last` begins. Each round reads it again: a power cut may have taken it back. */
  #place: { readonly name: string; readonly from: number } | undefined;
  /** Whether this round has yet to find `#last`. */
  #isSeeking = false;

  constructor(environment: Environment, { directory, after }: ReadAuditOptions) {
    this.#environment = environment;
    this.#directory = directory;
    this.#last = after;
  }

  async *readOn(): AsyncGenerator<AuditItem> {
    // Listed first: a file that has a successor is complete.
    const files = await requireAuditFiles(this.#environment.disk, this.#directory);
    const seq = this.#lastSeq;
    const at = Math.max(
      0,
      files.findLastIndex(({ firstSeq }) => firstSeq <= seq),
    );
    this.#isSeeking = this.#last !== undefined;
    for (const file of files.slice(at)) {
      try {
        yield* this.#readFile(file, file === files.at(-1));
      } catch (error) {
        if (!isKvsError(error, "DISK_NOT_FOUND")) throw error; // past its retention: the next file shows a gap
      }
    }
    if (this.#isSeeking) throw this.#lost("the log ends before that record");
  }

  async *#readFile({ name }: AuditFile, isNewest: boolean): AsyncGenerator<AuditItem> {
    let isDamaged = false;
    for await (const { record, text, from } of this.#newLines(name)) {
      const afterSeq = this.#lastSeq;
      isDamaged ||= record === undefined;
      // A record in the batch of the damage is the rest of a torn write, which the server cuts off at its next start.
      if (record === undefined || (isDamaged && isNewest && record.batch <= afterSeq + 1)) continue;
      if (isDamaged || this.#isGap(record)) yield { type: "damage", file: name, afterSeq };
      isDamaged = false;
      this.#last = record;
      this.#place = { name, from };
      yield { type: "record", record, text };
    }
    if (isDamaged && !isNewest) yield { type: "damage", file: name, afterSeq: this.#lastSeq };
  }

  get #lastSeq(): number {
    return this.#last?.seq ?? 0;
  }

  #isGap({ seq }: AuditRecord): boolean {
    return this.#last !== undefined && seq !== this.#last.seq + 1;
  }

  /** The lines of a file after the last record that was read. */
  async *#newLines(name: string): AsyncGenerator<AuditLine> {
    const start = this.#place?.name === name ? this.#place.from : 0;
    const path = `${this.#directory}/${name}`;
    for await (const line of readLines(this.#environment.disk, path, start)) {
      const { record, from } = line;
      if (!this.#isSeeking || (record !== undefined && this.#seek(record))) yield line;
      else if (record?.seq === this.#lastSeq) this.#place = { name, from };
    }
  }

  /** Looks for the last record that was read. Returns whether this one is new. */
  #seek(record: AuditRecord): boolean {
    const { seq, hash } = this.#last!;
    if (record.seq < seq) return false;
    const found = record.seq === seq ? record.hash : record["previous"];
    if (record.seq > seq + 1 || found === undefined) throw this.#lost("that record was removed");
    if (found !== hash) throw this.#lost("a different record now has that number");
    this.#isSeeking = false;
    return record.seq > seq;
  }

  #lost(why: string): Error {
    const message =
      `cannot continue reading the audit log in ${this.#directory} after record ${this.#last!.seq}: ` +
      `${why}; check the log with kvsctl audit verify, then read it from its first record`;
    return auditError("AUDIT_NO_POSITION", message);
  }
}

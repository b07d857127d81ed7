import { encodeUtf8, toHex } from "@kvs/codec/internal";
import { type Environment, type Hashes, hashesOf } from "@kvs/env/internal";
import { auditError } from "./audit-error.ts";
import {
  AUDIT_FORMAT,
  type AuditFile,
  type AuditPosition,
  type AuditRecord,
  CHAIN_START,
  HASH_MEMBER_BYTES,
  chainHash,
  isStop,
  keyIdOf,
} from "./audit-format.ts";
import { type AuditLine, TornEnd, readLines, requireAuditFiles } from "./audit-lines.ts";

export interface VerifyAuditOptions {
  readonly directory: string;
  /** With keys, every file must have been written with one of them. */
  readonly keys?: readonly Uint8Array[] | undefined;
  /** A head that was kept elsewhere. The chain must lead through it. */
  readonly head?: AuditPosition | undefined;
  /** Begins at the file with this record; earlier files may be absent or damaged. */
  readonly fromSeq?: number | undefined;
}

export interface AuditVerdict {
  /** The first record that was checked. */
  readonly firstSeq: number;
  /** The last record up to which the chain holds. */
  readonly head: AuditPosition;
  readonly files: number;
  /** Records that the server counted as lost. */
  readonly lostRecords: number;
  /** Starts that followed no stop. Records of the last moments before each may be missing. */
  readonly crashes: number;
  /** Whether the last record is that of a stop. */
  readonly isStopped: boolean;
  /** Bytes at the end that a crash tore, or that are being written. */
  readonly tornBytes: number;
  /** Absent if the chain holds. */
  readonly problem?: AuditProblem;
}

/** The first place at which the chain does not hold. */
export interface AuditProblem {
  /** `cut`: it ends before the given head. `rewritten`: it has another hash there. `unkeyed`: a file has no key. */
  readonly type: "changed" | "removed" | "inserted" | "reordered" | "cut" | "rewritten" | "unkeyed";
  readonly file: string;
  /** From 1. */
  readonly line: number;
  /** The record that belongs there. */
  readonly seq: number;
  readonly message: string;
}

/**
 * Checks the hash chain of an audit log. Its server may run. Memory does not grow with the log.
 *
 * @throws {KvsError} `AUDIT_UNREADABLE`; `AUDIT_BAD_KEY` if a file needs a key that was not given;
 *   `AUDIT_NO_POSITION` if the head is older than the oldest file; `DISK_…`.
 */
export async function verifyAudit(
  environment: Environment,
  options: VerifyAuditOptions,
): Promise<AuditVerdict> {
  const { directory, fromSeq = 0 } = options;
  const all = await requireAuditFiles(environment.disk, directory);
  const files = all.slice(
    Math.max(
      0,
      all.findLastIndex(({ firstSeq }) => firstSeq <= fromSeq),
    ),
  );
  const check = new ChainCheck(hashesOf(environment), options, files);
  for (const file of files) {
    let number = 0;
    for await (const line of readLines(environment.disk, `${directory}/${file.name}`)) {
      check.add(line, { file: file.name, line: ++number });
    }
  }
  return check.verdict();
}

type Place = Pick<AuditProblem, "file" | "line">;

/** The first line that does not continue the chain, and what the lines after it tell about it. */
interface Break {
  readonly place: Place;
  readonly line: AuditLine;
  readonly torn: TornEnd | undefined;
  /** Where the record that belongs there is. */
  foundAt: Place | undefined;
  /** Whether the line's own number, and the one before that, occur later. */
  isRepeated: boolean;
  hasPredecessor: boolean;
  /** The number of the next record. */
  nextSeq: number | undefined;
}

class ChainCheck {
  readonly #hashes: Hashes;
  readonly #options: VerifyAuditOptions;
  readonly #files: readonly AuditFile[];
  readonly #keys: ReadonlyMap<unknown, Uint8Array>;
  #key: Uint8Array | undefined;
  #head: AuditPosition;
  #last: AuditRecord | undefined;
  #place: Place;
  #expiredSeq = 0;
  #lostRecords = 0;
  #crashes = 0;
  #break: Break | undefined;
  #problem: AuditProblem | undefined;

  constructor(hashes: Hashes, options: VerifyAuditOptions, files: readonly AuditFile[]) {
    this.#hashes = hashes;
    this.#options = options;
    this.#files = files;
    this.#keys = new Map(options.keys?.map((key) => [keyIdOf(hashes, key), key]));
    this.#head = { ...CHAIN_START, seq: files[0]!.firstSeq - 1 };
    this.#place = { file: files[0]!.name, line: 0 };
  }

  add(line: AuditLine, place: Place): void {
    if (this.#problem !== undefined) return;
    if (this.#break !== undefined) {
      this.#lookBehind(this.#break, line, place);
      return;
    }
    const { record } = line;
    if (record !== undefined && isOpening(record) && record.seq === this.#head.seq + 1) {
      this.#openFile(record, place);
    }
    if (this.#problem !== undefined) return;
    if (record !== undefined && this.#continues(line.text, record)) {
      this.#accept(record, place);
      return;
    }
    const mayBeTorn = record === undefined && place.file === this.#files.at(-1)!.name;
    // The first write of a file follows the last record of the file before it, which may be a stop.
    const before = place.line === 1 ? { seq: this.#head.seq } : this.#last!;
    const torn = mayBeTorn ? new TornEnd(line, before) : undefined;
    const unknown = { foundAt: undefined, nextSeq: undefined };
    this.#break = { place, line, torn, isRepeated: false, hasPredecessor: false, ...unknown };
  }

  verdict(): AuditVerdict {
    const torn = this.#break?.foundAt === undefined ? this.#break?.torn : undefined;
    const isTorn = torn?.isTorn === true;
    const problem =
      this.#problem ??
      (this.#break === undefined || isTorn
        ? (this.#missingStart() ?? this.#missingEnd())
        : this.#explain(this.#break));
    return {
      firstSeq: this.#files[0]!.firstSeq,
      head: this.#head,
      files: this.#files.length,
      lostRecords: this.#lostRecords,
      crashes: this.#crashes,
      isStopped: isStop(this.#last),
      tornBytes: isTorn ? torn.bytes : 0,
      ...(problem !== undefined && { problem }),
    };
  }

  #openFile({ format, keyId, previous, seq }: AuditRecord, place: Place): void {
    if (typeof format === "number" && format > AUDIT_FORMAT) {
      const message = `${place.file} has the unsupported format ${format}; upgrade kvsctl to read it`;
      throw auditError("AUDIT_UNREADABLE", message);
    }
    this.#key = this.#keys.get(keyId);
    if (keyId !== undefined && this.#key === undefined) {
      const advice =
        this.#keys.size === 0
          ? "specify the key file with --key-file"
          : "the key file does not contain that key";
      const message = `${place.file} can be verified only with the key that the server used for it; ${advice}`;
      throw auditError("AUDIT_BAD_KEY", message);
    }
    if (keyId === undefined && this.#keys.size > 0) {
      const message =
        "the file was written without a key, so anyone could have created it; " +
        "if the key was added later, use --from to start at the first file that has the key";
      this.#problem = { type: "unkeyed", ...place, seq, message };
    }
    if (this.#last !== undefined || seq === 1) return;
    this.#head = { seq: seq - 1, hash: String(previous).toWellFormed() };
    this.#compareHead(place);
  }

  #continues(text: string, { seq, hash }: AuditPosition): boolean {
    if (seq !== this.#head.seq + 1) return false;
    // Until a file has named its key, any line would pass for one that has none.
    if (this.#keys.size > 0 && this.#key === undefined) return false;
    const covered = encodeUtf8(text.slice(0, -HASH_MEMBER_BYTES));
    return toHex(chainHash(this.#hashes, this.#key, encodeUtf8(this.#head.hash), covered)) === hash;
  }

  #accept(record: AuditRecord, place: Place): void {
    const { seq, hash, category, action } = record;
    this.#head = { seq, hash };
    this.#last = record;
    this.#place = place;
    this.#compareHead(place);
    if (category !== "server") return;
    if (action === "expire")
      this.#expiredSeq = Math.max(this.#expiredSeq, Number(record["throughSeq"]));
    if (action === "lost") this.#lostRecords += Number(record["count"]);
    if (action === "start" && record["lastRun"] === "crash") this.#crashes++;
  }

  #compareHead(place: Place): void {
    const { head } = this.#options;
    if (head?.seq !== this.#head.seq || head.hash === this.#head.hash) return;
    const message =
      `the hash of record ${head.seq} does not match the head hash that you saved: ` +
      "the log was rewritten at or before that record, or the head belongs to another log";
    this.#problem ??= { type: "rewritten", ...place, seq: head.seq, message };
  }

  #lookBehind(broken: Break, line: AuditLine, place: Place): void {
    broken.torn?.add(line);
    const { record } = line;
    if (record === undefined) return;
    const seq = broken.line.record?.seq;
    broken.nextSeq ??= record.seq;
    broken.isRepeated ||= record.seq === seq;
    broken.hasPredecessor ||= record.seq + 1 === seq;
    if (broken.foundAt !== undefined || record.seq !== this.#head.seq + 1) return;
    if (isOpening(record)) {
      this.#key = this.#keys.get(record["keyId"]);
      if (this.#last === undefined)
        this.#head = { ...this.#head, hash: String(record["previous"]).toWellFormed() };
    }
    if (this.#continues(line.text, record)) broken.foundAt = place;
  }

  #explain(broken: Break): AuditProblem {
    const { place, line } = broken;
    const seq = this.#head.seq + 1;
    const isAfterStop = place.line > 1 && isStop(this.#last);
    const moved = reordering(broken, seq);
    if (moved !== undefined) return { type: "reordered", ...place, seq, message: moved };
    if (isAfterStop || isInserted(broken, seq)) {
      const what = line.to - line.from <= "\r\n".length ? "an empty line" : "a line";
      const message = `${what} was inserted after record ${seq - 1}`;
      return { type: "inserted", ...place, seq, message };
    }
    const found = line.record?.seq;
    // After a gap the numbers go on from there; after a changed number they go on as before.
    if (found !== undefined && found > seq && (broken.nextSeq ?? Infinity) > found) {
      return { type: "removed", ...place, seq, message: `${recordsText(seq, found - 1)} removed` };
    }
    const what = found === undefined ? "the line is not a valid record" : "its hash does not match";
    return { type: "changed", ...place, seq, message: `record ${seq} was changed: ${what}` };
  }

  #missingStart(): AuditProblem | undefined {
    const { name, firstSeq } = this.#files[0]!;
    const seq = Math.max(this.#expiredSeq + 1, this.#options.fromSeq ?? 1);
    if (seq >= firstSeq) return undefined;
    const message =
      `${recordsText(seq, firstSeq - 1)} removed, but not by the server's retention ` +
      `policy; if the files were archived, pass --from ${firstSeq}`;
    return { type: "removed", file: name, line: 1, seq, message };
  }

  #missingEnd(): AuditProblem | undefined {
    const { head } = this.#options;
    const { firstSeq } = this.#files[0]!;
    if (head !== undefined && head.seq < firstSeq - 1) {
      const message =
        `the saved head hash refers to record ${head.seq}, but the log starts at record ${firstSeq}; ` +
        "use a more recent head hash";
      throw auditError("AUDIT_NO_POSITION", message);
    }
    if (head === undefined || head.seq <= this.#head.seq) return undefined;
    const seq = this.#head.seq + 1;
    const message = `the log ends before the saved head: ${recordsText(seq, head.seq)} cut off`;
    return { type: "cut", file: this.#place.file, line: this.#place.line + 1, seq, message };
  }
}

/** What was moved, if the line is a later record that is missing at its own place. */
function reordering(
  { line, foundAt, hasPredecessor, isRepeated }: Break,
  seq: number,
): string | undefined {
  const found = line.record?.seq ?? 0;
  if (foundAt === undefined || found <= seq || !hasPredecessor || isRepeated) return undefined;
  return `record ${found} appears before record ${seq}, which is at ${foundAt.file}:${foundAt.line}`;
}

/** Whether the record that belongs there follows, or the line is an old record that takes the place of none. */
function isInserted({ line, foundAt, nextSeq }: Break, seq: number): boolean {
  return foundAt !== undefined || ((line.record?.seq ?? seq) < seq && nextSeq !== seq + 1);
}

function isOpening({ category, action }: AuditRecord): boolean {
  return category === "server" && action === "open-file";
}

function recordsText(from: number, to: number): string {
  return from === to ? `record ${from} was` : `records ${from} to ${to} were`;
}

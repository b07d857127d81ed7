import { concatBytes, decodeUtf8, isUtf8 } from "@kvs/codec/internal";
import { type Disk, isKvsError, readFullyAt } from "@kvs/env/internal";
import { auditError } from "./audit-error.ts";
import {
  type AuditFile,
  type AuditRecord,
  BATCH_BYTES_MAX,
  LINE_BYTES_MAX,
  auditFilesIn,
  isStop,
  parseRecord,
} from "./audit-format.ts";

/** A line of a file of the audit log, whatever it holds. */
export interface AuditLine {
  /** Without its line end and a byte order mark. Empty if it is not UTF-8. */
  readonly text: string;
  readonly record: AuditRecord | undefined;
  /** Where it begins in the file, and where the next one does. */
  readonly from: number;
  readonly to: number;
  /** Whether a line feed ends it. */
  readonly isEnded: boolean;
}

/** One read: its lines are parsed in about a millisecond. */
const CHUNK_BYTES: number = 64 << 10;
const LINE_FEED = 0x0a;

/**
 * The lines of a file from a byte on. A line that is too long for a record comes in pieces.
 *
 * @throws {KvsError} `AUDIT_UNREADABLE` for UTF-16; `DISK_…`.
 */
export async function* readLines(disk: Disk, path: string, start = 0): AsyncGenerator<AuditLine> {
  const file = await disk.open(path, { readOnly: true });
  try {
    let rest: Uint8Array = new Uint8Array(0);
    for (let from = start; ;) {
      const chunk = new Uint8Array(CHUNK_BYTES);
      const count = await readFullyAt(file, chunk, from + rest.length);
      rest = concatBytes([rest, chunk.subarray(0, count)]);
      if (from === 0) refuseUtf16(rest, path);
      while (rest.length > 0) {
        const end = rest.indexOf(LINE_FEED) + 1;
        if (end === 0 && count > 0 && rest.length <= LINE_BYTES_MAX) break;
        const line = lineOf(end === 0 ? rest : rest.subarray(0, end), from);
        rest = rest.subarray(line.to - from);
        from = line.to;
        yield line;
      }
      if (count === 0) return;
    }
  } finally {
    await file.close();
  }
}

/**
 * The files of the log in a folder, oldest first.
 *
 * @throws {KvsError} `AUDIT_UNREADABLE` if there is none.
 */
export async function requireAuditFiles(disk: Disk, directory: string): Promise<AuditFile[]> {
  const names = await disk.list(directory).catch((error: unknown) => {
    if (isKvsError(error, "DISK_NOT_FOUND")) return [];
    throw error;
  });
  const files = auditFilesIn(names);
  if (files.length > 0) return files;
  const advice = names.some((name) => name.startsWith("audit-"))
    ? "audit files must have their original names and must not be compressed"
    : "specify the folder that the server uses as --audit-dir";
  throw auditError("AUDIT_UNREADABLE", `there is no audit log in ${directory}; ${advice}`);
}

/**
 * Decides whether the end of the newest file is what a crash leaves of a write. It is given each line from the first one
 * that is no record.
 */
export class TornEnd {
  /** Where the damage begins. */
  readonly from: number;
  readonly #nextSeq: number;
  #to: number;
  #isPossible: boolean;
  #hasGarbage = false;

  /** @param last The record before the damage; only its number if it is in another file. */
  constructor(first: AuditLine, last: Partial<AuditRecord> & { readonly seq: number }) {
    this.from = first.from;
    this.#to = first.from;
    this.#nextSeq = last.seq + 1;
    this.#isPossible = !isStop(last);
    this.add(first);
  }

  get bytes(): number {
    return this.#to - this.from;
  }

  /** An editor leaves whole lines of text. A crash leaves a line without its end, zeros, or bytes that are no text. */
  get isTorn(): boolean {
    return this.#isPossible && this.#hasGarbage && this.bytes <= BATCH_BYTES_MAX;
  }

  add({ text, record, from, to, isEnded }: AuditLine): void {
    this.#to = to;
    if (record === undefined) {
      const isNoText = text === "" ? to - from > "\r\n".length : /[^ -~]/.test(text);
      if (isNoText || !isEnded) this.#hasGarbage = true;
    } else if (record.batch > this.#nextSeq) {
      this.#isPossible = false; // a later write began, so the damaged one was durable
    }
  }
}

function lineOf(bytes: Uint8Array, from: number): AuditLine {
  const hasMark = bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf && from === 0;
  const isEnded = bytes.at(-1) === LINE_FEED;
  let end = bytes.length - Number(isEnded);
  if (isEnded && bytes[end - 1] === 0x0d) end--;
  const content = bytes.subarray(hasMark ? 3 : 0, end);
  const text = isUtf8(content) ? decodeUtf8(content) : "";
  return { text, record: parseRecord(text), from, to: from + bytes.length, isEnded };
}

function refuseUtf16(bytes: Uint8Array, path: string): void {
  const start = bytes.subarray(0, 4).join();
  if (start !== "255,254,123,0" && start !== "254,255,0,123") return;
  const message =
    `${path} is encoded as UTF-16, which Windows PowerShell uses for output redirected ` +
    "with >; copy the original file, or convert this file back to UTF-8";
  throw auditError("AUDIT_UNREADABLE", message, { details: { path } });
}

/**
 * The files of the audit log: JSON Lines in ASCII, named after their first record.
 *
 *   audit-000000000001-20260101T120000Z.jsonl
 *   {"seq":1,"time":"…","node":"…","category":"server","action":"open-file",…,"previous":"00…","batch":1,"hash":"9f…"}
 *   {"seq":2,"time":"…","node":"…","category":"write","action":"put",…,"count":64,"batch":2,"hash":"c4…"}
 *   └─────────────────────────── what the hash covers ─────────────────────────────────────┘
 *
 * 1. `seq` counts the lines from 1, across files and restarts.
 * 2. `hash` is SHA-256, or HMAC-SHA-256, of the 64 digits of the hash before it and the line up to `,"hash"`.
 * 3. A file begins with a record that repeats the hash before it and names the key, so it can be checked alone.
 * 4. `batch` is the `seq` of the first line of the write that brought the line. A write begins only when the one before
 *    it is durable, so a crash can damage the last batch and no other.
 *
 * Source: Schneier and Kelsey, "Secure Audit Logs to Support Computer Forensics" (1999), without the changing key.
 */
import { encodeUtf8, isoOf, toHex } from "@kvs/codec/internal";
import { type Hashes } from "@kvs/env";

/** A record and its hash. It vouches for all records up to it. */
export interface AuditPosition {
  readonly seq: number;
  readonly hash: string;
}

/** A line of the log, parsed. docs/formats/audit.md lists the members. */
export interface AuditRecord extends AuditPosition {
  readonly batch: number;
  readonly time: string;
  readonly category: string;
  readonly action: string;
  readonly [member: string]: unknown;
}

export const AUDIT_FORMAT = 1;
export const CHAIN_START: AuditPosition = { seq: 0, hash: "0".repeat(64) };
/** The texts of a record are cut so that its line is shorter, even if every character is escaped. */
export const LINE_BYTES_MAX: number = 64 << 10;
/** One write: about 400 lines, whose hashes take 2 ms. */
export const BATCH_BYTES_MAX: number = 128 << 10;
/** The length of `,"hash":"…"}`. */
export const HASH_MEMBER_BYTES = 75;
/** Names in KVS have at most 200 characters; what is longer has not been checked yet. */
const TEXT_CHARACTERS_MAX = 256;

/** The hash of a line. @param previous The digits of the hash before it. */
export function chainHash(
  hashes: Hashes,
  key: Uint8Array | undefined,
  previous: Uint8Array,
  covered: Uint8Array,
): Uint8Array {
  if (key === undefined) return hashes.sha256(previous, covered);
  return hashes.hmacSha256(key, previous, covered);
}

/** Names a key without revealing it. */
export function keyIdOf(hashes: Hashes, key: Uint8Array): string {
  return toHex(hashes.hmacSha256(key, encodeUtf8("kvs audit key id"))).slice(0, 16);
}

/** The record of a line; `undefined` if it has not the form of one. Its hash is not checked. */
export function parseRecord(line: string): AuditRecord | undefined {
  if (!line.startsWith('{"seq":')) return undefined;
  if (!/^,"hash":"[0-9a-f]{64}"\}$/.test(line.slice(-HASH_MEMBER_BYTES))) return undefined;
  let record: Readonly<Record<string, unknown>>;
  try {
    record = JSON.parse(line) as typeof record;
  } catch {
    return undefined;
  }
  const hasNumbers = Number.isSafeInteger(record["seq"]) && Number.isSafeInteger(record["batch"]);
  const hasTexts = ["time", "category", "action"].every((name) => typeof record[name] === "string");
  return hasNumbers && hasTexts ? (record as AuditRecord) : undefined;
}

/** Whether it is the record of a stop, which is the last of its file. */
export function isStop(record: Partial<AuditRecord> | undefined): boolean {
  return record?.category === "server" && record.action === "stop";
}

/** `,"name":value`; nothing for `undefined`. */
export function member(name: string, value: string | number | boolean | undefined): string {
  return value === undefined ? "" : `,"${name}":${scalar(value)}`;
}

/** As JSON; a long text is cut. */
export function scalar(value: string | number | boolean): string {
  return typeof value === "string" ? quote(value) : JSON.stringify(value);
}

/** A JSON string in printable ASCII, so that no text can end a line or command a terminal. */
export function quote(text: string, charactersMax: number = TEXT_CHARACTERS_MAX): string {
  const isLong = text.length > charactersMax;
  if (!isLong && /^[ !#-[\]-~]*$/.test(text)) return `"${text}"`;
  // JSON.stringify copies: a slice would keep all of a long text in memory.
  const cut = isLong ? `${text.slice(0, charactersMax)}...` : text;
  return JSON.stringify(cut.toWellFormed()).replaceAll(
    /[^ -~]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

/** The time as the name of a file has it; such texts sort as their times. */
export function stampOf(wallMs: number): string {
  return isoOf(wallMs).replaceAll(/[-:]|\.\d+/g, "");
}

/** A file of the log, as its name describes it. */
export interface AuditFile {
  readonly name: string;
  readonly firstSeq: number;
  readonly stamp: string;
}

export function auditFile(firstSeq: number, wallMs: number): AuditFile {
  const stamp = stampOf(wallMs);
  return { name: `audit-${String(firstSeq).padStart(12, "0")}-${stamp}.jsonl`, firstSeq, stamp };
}

/** The files of the log among the names of a folder, oldest first. */
export function auditFilesIn(names: readonly string[]): AuditFile[] {
  const files = names.flatMap((name) => {
    const [, seq, stamp] = /^audit-(\d{12,15})-(\d{8}T\d{6}Z)\.jsonl$/.exec(name) ?? [];
    return stamp === undefined ? [] : [{ name, firstSeq: Number(seq), stamp }];
  });
  return files.toSorted((a, b) => a.firstSeq - b.firstSeq);
}

/** `SEQ:HASH`. */
export function formatAuditPosition({ seq, hash }: AuditPosition): string {
  return `${seq}:${hash}`;
}

/** The position that `SEQ:HASH` stands for; `undefined` for any other text. */
export function parseAuditPosition(text: string): AuditPosition | undefined {
  const [, seq, hash] = /^(\d{1,15}):([0-9a-f]{64})$/.exec(text.trim()) ?? [];
  return hash === undefined ? undefined : { seq: Number(seq), hash };
}

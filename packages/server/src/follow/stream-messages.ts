/**
 * The messages of a commit stream. The frames of the wire protocol have no checksum, and a damaged batch would damage
 * the reader's store, so each message has a checksum of its own.
 *
 *   message  = checksum:4 kind:1 body
 *   position = 1 JSON          from the stream reader
 *   head     = 2 JSON          the first message of a stream
 *   chunk    = 3 bytes         of a hot copy
 *   page     = 4 afterTs offset newestTs format part*
 *   part     = distance missing length bytes
 *
 * A long batch is cut over several pages, so that no message keeps a turn or a link busy. Format: docs/formats/wire.md.
 */
import { ByteReader, ByteWriter, crc32, decodeUtf8, encodeUtf8 } from "@kvs/codec/internal";
import { type CompressibleRange, type KvsError, assert } from "@kvs/env/internal";
import { type FeedMessage, protocolError } from "@kvs/protocol/internal";
import { BATCH_BYTES_MAX, type StampedBatch, type Timestamp } from "@kvs/txn/internal";
import * as z from "zod/mini";
import { type Position } from "../timelines/history.ts";
import { TIMELINES } from "../timelines/timelines-schema.ts";
import { type CommitPage, type StreamedCommit, type SourceHead } from "./commit-source.ts";

/**
 * A page or a chunk ends once it has this length. Together with `STEPS_AHEAD`, this bounds the bytes in flight to a
 * reader.
 */
export const MESSAGE_BYTES: number = 128 << 10;
/**
 * The most requests for a next message that a reader keeps open. With `MESSAGE_BYTES` each, they allow 50 MB/s over a
 * link with a round trip of 160 ms.
 */
export const STEPS_AHEAD = 64;

const KIND = { position: 1, head: 2, chunk: 3, page: 4 } as const;
const CHECKSUM_BYTES = 4;

export interface StreamHead extends SourceHead {
  /**
   * Pages follow after `commits`, and chunks after `copy`. Nothing follows a refusal, or the answer to a request for
   * the head.
   */
  readonly type: "commits" | "copy" | "gone" | "behind" | "diverged" | "head";
  /** The data format of the source's store. */
  readonly format: number;
  /** Set before a copy. See `SourceCopy.totalBytes`. */
  readonly totalBytes?: number | undefined;
}

const count = z.int().check(z.nonnegative());
const POSITION = z.object({ history: TIMELINES, timestamp: count });
const HEAD = z.object({
  type: z.enum(["commits", "copy", "gone", "behind", "diverged", "head"]),
  history: TIMELINES,
  newestTs: count,
  format: count,
  totalBytes: z.optional(count),
  isAheadOfSource: z.optional(z.boolean()),
});

export function encodePosition(position: Position): Uint8Array {
  return seal(KIND.position, encodeUtf8(JSON.stringify(position)));
}

/** @throws {KvsError} `PROTOCOL_MALFORMED`, `CODEC_…`, as all functions here that decode. */
export function decodePosition(message: Uint8Array): Position {
  return parse(POSITION, unseal(KIND.position, message));
}

export function encodeHead(head: StreamHead): Uint8Array {
  return seal(KIND.head, encodeUtf8(JSON.stringify(head)));
}

export function decodeHead(message: Uint8Array): StreamHead {
  return parse(HEAD, unseal(KIND.head, message));
}

export function encodeChunk(chunk: Uint8Array): Uint8Array {
  return seal(KIND.chunk, chunk);
}

export function decodeChunk(message: Uint8Array): Uint8Array {
  return unseal(KIND.chunk, message);
}

/** Cuts the commits of one stream into pages. */
export class PageWriter {
  /** The last commit that was written completely. */
  afterTs: Timestamp;
  #commits: readonly StreamedCommit[] = [];
  #next = 0;
  /** How many bytes of the next commit's batch earlier pages have carried. */
  #offset = 0;

  constructor(afterTs: Timestamp) {
    this.afterTs = afterTs;
  }

  get isEmpty(): boolean {
    return this.#next === this.#commits.length;
  }

  /** Call it only while `isEmpty`. */
  add(commits: readonly StreamedCommit[]): void {
    assert(this.isEmpty, "a stream sends every commit before it takes more");
    this.#commits = commits;
    this.#next = 0;
  }

  take(newestTs: Timestamp, format: number): FeedMessage {
    const writer = begin(KIND.page, 256);
    const ranges: CompressibleRange[] = [];
    for (const field of [this.afterTs, this.#offset, newestTs, format]) writer.varint(field);
    while (!this.isEmpty && writer.position < MESSAGE_BYTES) {
      const { timestamp, batch, isCompressible = false } = this.#commits[this.#next]!;
      const end = Math.min(batch.length, this.#offset + MESSAGE_BYTES);
      const part = end - this.#offset === batch.length ? batch : batch.subarray(this.#offset, end);
      writer.varint(timestamp - this.afterTs);
      writer.varint(2 * (batch.length - end) + Number(isCompressible));
      writer.varBytes(part);
      if (isCompressible) ranges.push([writer.position - part.length, writer.position]);
      this.#offset = end < batch.length ? end : 0;
      if (this.#offset > 0) break;
      this.afterTs = timestamp;
      this.#next++;
    }
    if (this.isEmpty) this.add([]);
    return { bytes: finish(writer), ranges };
  }
}

/** Joins the pages of one stream. */
export class PageReader {
  #long: (StampedBatch & { filledBytes: number }) | undefined;

  /**
   * Decodes a page, and returns the commits that end in it. A batch that lies wholly in this page is a view of the
   * message.
   */
  read(message: Uint8Array): CommitPage {
    const reader = new ByteReader(unseal(KIND.page, message));
    const [afterTs, offset] = [reader.varint(), reader.varint()];
    const [newestTs, format] = [reader.varint(), reader.varint()];
    if (offset !== (this.#long?.filledBytes ?? 0)) throw damaged("a part of a batch is missing");
    const commits: StreamedCommit[] = [];
    for (let timestamp = afterTs; reader.remaining > 0;) {
      timestamp += reader.varint();
      const flags = reader.varint();
      const part = reader.bytes(reader.varint());
      const isWhole = flags < 2 && this.#long === undefined;
      const batch = isWhole ? part : this.#join(timestamp, part, Math.floor(flags / 2));
      if (batch !== undefined) commits.push({ timestamp, batch, isCompressible: flags % 2 === 1 });
    }
    return { afterTs, commits, format, newestTs };
  }

  #join(timestamp: Timestamp, part: Uint8Array, missing: number): Uint8Array | undefined {
    const leftBytes = part.length + missing;
    if (leftBytes > BATCH_BYTES_MAX) throw damaged("a batch is too large");
    const long = (this.#long ??= { timestamp, batch: new Uint8Array(leftBytes), filledBytes: 0 });
    if (long.timestamp !== timestamp || long.filledBytes + leftBytes !== long.batch.length) {
      throw damaged("the parts of a batch are inconsistent");
    }
    long.batch.set(part, long.filledBytes);
    long.filledBytes += part.length;
    if (missing > 0) return undefined;
    this.#long = undefined;
    return long.batch;
  }
}

/** The error for a message that cannot be used. It is retryable, and the stream reader asks again. */
export function damaged(what: string): KvsError {
  const message = `the commit stream is damaged: ${what}; check the network if this happens again`;
  return protocolError("PROTOCOL_MALFORMED", message, { retryable: true });
}

function seal(kind: number, body: Uint8Array): Uint8Array {
  const writer = begin(kind, body.length);
  writer.bytes(body);
  return finish(writer);
}

function begin(kind: number, bodyBytes: number): ByteWriter {
  const writer = new ByteWriter({ initialBytes: CHECKSUM_BYTES + 1 + bodyBytes });
  writer.u32(0);
  writer.u8(kind);
  return writer;
}

function finish(writer: ByteWriter): Uint8Array {
  const bytes = writer.view();
  const checksum = crc32(bytes.subarray(CHECKSUM_BYTES));
  new DataView(bytes.buffer, bytes.byteOffset).setUint32(0, checksum, true);
  return bytes;
}

function unseal(kind: number, message: Uint8Array): Uint8Array {
  if (message[CHECKSUM_BYTES] !== kind) throw damaged("a message has an unexpected type");
  const checksum = new DataView(message.buffer, message.byteOffset).getUint32(0, true);
  if (checksum !== crc32(message.subarray(CHECKSUM_BYTES)))
    throw damaged("a checksum does not match");
  return message.subarray(CHECKSUM_BYTES + 1);
}

function parse<T>(schema: z.ZodMiniType<T>, body: Uint8Array): T {
  try {
    const { data } = schema.safeParse(JSON.parse(decodeUtf8(body)));
    if (data !== undefined) return data;
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
  }
  throw damaged("a message is malformed");
}

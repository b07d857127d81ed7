/**
 * The messages of MongoDB's wire protocol. Integers are little-endian and have 4 bytes.
 *
 *   header          length (counts itself)  id  id of the message that it answers  operation
 *   OP_MSG          header  flags  section …  [CRC-32C of all before it]
 *     section       00 command   |   01 length (counts itself)  name 00  document …
 *   OP_QUERY        header  flags  "database.$cmd" 00  skip  limit  command  [projection]
 *   OP_REPLY        header  flags  cursor (8)  start  count  document
 *   OP_COMPRESSED   header  operation  length of the plain rest  compressor (1)  the rest of that message, compressed
 *
 * 1. A message whose frame is broken ends the connection (`MONGODB_MESSAGE`). What is wrong within a member of its
 *    command fails only that command.
 * 2. No memory is taken for a stated length before it is checked, and none for bytes that have not come.
 *
 * Source: OP_MSG.md and OP_COMPRESSED.md of mongodb/specifications.
 */
import { ByteSlabs, concatBytes } from "@kvs/codec/internal";
import {
  type Environment,
  type KvsError,
  type Soon,
  type StandardCompressor,
  TurnBudget,
  isKvsError,
} from "@kvs/env";
import { type CommandBody, type Reply } from "../command.ts";
import {
  Bson,
  MESSAGE_MAX_BYTES,
  conversionError,
  readInt32,
  stepOf,
  textEnd,
  valueEnd,
} from "./bson-element.ts";
import { BsonWriter } from "./bson-writer.ts";
import { crc32c } from "./crc32c.ts";
import { MessageBody, messageError } from "./message-body.ts";
import { snappy } from "./snappy.ts";

export interface Request {
  readonly id: number;
  /** The length of its message, once expanded. */
  readonly plainBytes: number;
  /** Has no names if the command is empty. */
  readonly body: CommandBody;
  /** Empty if there is a `refusal`. */
  readonly database: string;
  /** Why the command must not run: it names no database, or has a member twice. Answer with this error. */
  readonly refusal: KvsError | undefined;
  /** Whether it came as OP_QUERY, which MongoDB takes only for the commands that open a connection. */
  readonly isLegacy: boolean;
  readonly wantsAnswer: boolean;
  readonly allowsExhaust: boolean;
  /** What it was compressed with. Its replies are compressed likewise. */
  readonly compressor: { readonly id: number; readonly method: StandardCompressor } | undefined;
  /** Counted by `writeReply`: each further reply answers the one before it. */
  replyCount: number;
}

type WireEnvironment = Pick<Environment, "clock" | "compressors">;

const Operation = { REPLY: 1, QUERY: 2004, COMPRESSED: 2012, MESSAGE: 2013 } as const;
const Flag = { CHECKSUM: 1, MORE_TO_COME: 2, EXHAUST_ALLOWED: 0x1_0000 } as const;
/** A receiver must understand each of the lower 16 flags, and may ignore the others. */
const UNKNOWN_REQUIRED_FLAGS = 0xffff & ~(Flag.CHECKSUM | Flag.MORE_TO_COME);
const HEADER_BYTES = 16;
const COMPRESSED_HEADER_BYTES = HEADER_BYTES + 9;
/** A compressed message states its plain length within so many bytes. */
export const HEAD_BYTES: number = HEADER_BYTES + 8;
const NOOP_COMPRESSOR = 0;
const COMPRESSORS: ReadonlyMap<number, "snappy" | "zlib" | "zstd"> = new Map([
  [1, "snappy"],
  [2, "zlib"],
  [3, "zstd"],
]);
/** A shorter reply fits one packet anyway. */
const COMPRESSED_FROM_BYTES = 1024;
/** A message of at most this many bytes is read in one step: about a millisecond. */
const SLICE_BYTES: number = 128 << 10;

/** Cuts a stream into messages. */
export class MessageReader {
  /** The longest message. It may be changed between messages, as when a login ends. */
  maxBytes: number;
  /** What has come and was not taken, in `#bytes[#from, #to)`. */
  #bytes: Uint8Array = new Uint8Array(0);
  #from = 0;
  #to = 0;

  constructor(maxBytes: number = MESSAGE_MAX_BYTES) {
    this.maxBytes = maxBytes;
  }

  /** Bytes that have come and were not taken. The caller bounds them: it pauses its stream while it takes nothing. */
  get bufferedBytes(): number {
    return this.#to - this.#from;
  }

  /** @param chunk Belongs to the reader from now on. */
  push(chunk: Uint8Array): void {
    const buffered = this.bufferedBytes;
    if (buffered === 0) {
      this.#bytes = chunk;
      this.#from = 0;
      this.#to = chunk.length;
      return;
    }
    if (this.#to + chunk.length > this.#bytes.length) {
      const needed = buffered + chunk.length;
      const stated = readInt32(this.#bytes, this.#from);
      const grown = new Uint8Array(stated > needed ? Math.min(stated, 4 * needed) : 2 * needed);
      grown.set(this.#bytes.subarray(this.#from, this.#to));
      this.#bytes = grown;
      this.#from = 0;
      this.#to = buffered;
    }
    this.#bytes.set(chunk, this.#to);
    this.#to += chunk.length;
  }

  /**
   * The next whole message, which is the caller's to keep; `undefined` until it has come.
   *
   * @throws {KvsError} `MONGODB_MESSAGE`, as soon as the first four bytes state a length that is not allowed.
   */
  next(): Uint8Array | undefined {
    if (this.bufferedBytes < 4) return undefined;
    const length = readInt32(this.#bytes, this.#from);
    checkLength(length, this.maxBytes);
    if (length > this.bufferedBytes) return undefined;
    const message = this.#bytes.subarray(this.#from, (this.#from += length));
    if (this.bufferedBytes === 0) this.#bytes = NOTHING; // an idle connection keeps no memory
    return message;
  }
}

const NOTHING = new Uint8Array(0);

/** The compressors among those that a client's `hello` offers which this environment has, in the client's order. */
export function commonCompressors({ compressors }: WireEnvironment, offered: unknown): string[] {
  if (compressors.standard === undefined || !Array.isArray(offered)) return [];
  const known = new Set<unknown>(["noop", ...COMPRESSORS.values()]);
  return [...new Set(offered)].filter((name): name is string => known.has(name));
}

/**
 * Reads a whole message. A long or a compressed one takes several turns, and gives a promise.
 *
 * @param maxBytes The longest that a compressed message may become.
 * @throws {KvsError} `MONGODB_MESSAGE`.
 */
export function readRequest(
  environment: WireEnvironment,
  bytes: Uint8Array,
  maxBytes: number = MESSAGE_MAX_BYTES,
): Soon<Request> {
  if (bytes.length > SLICE_BYTES || readInt32(bytes, 12) === Operation.COMPRESSED) {
    return readInTurns(environment, bytes, maxBytes);
  }
  if (hasChecksum(bytes)) checkChecksum(bytes, crc32c(bytes.subarray(0, -4)));
  return parse(bytes, undefined);
}

async function readInTurns(
  environment: WireEnvironment,
  sent: Uint8Array,
  maxBytes: number,
): Promise<Request> {
  const isCompressed = readInt32(sent, 12) === Operation.COMPRESSED;
  const { bytes, compressor } = isCompressed
    ? await expand(environment, sent, maxBytes)
    : { bytes: sent, compressor: undefined };
  const turns = TurnBudget.of(environment.clock);
  if (hasChecksum(bytes)) {
    const covered = bytes.subarray(0, -4);
    let checksum = 0;
    for (let from = 0; from < covered.length; from += SLICE_BYTES) {
      await turns.wait();
      checksum = crc32c(covered.subarray(from, from + SLICE_BYTES), checksum);
    }
    checkChecksum(bytes, checksum);
  }
  const request = parse(bytes, compressor);
  if (bytes.length > SLICE_BYTES) await request.body.prepare(turns);
  return request;
}

/** The message as it was before it was compressed, with the header that its checksum covers. */
async function expand(
  { clock, compressors }: WireEnvironment,
  sent: Uint8Array,
  maxBytes: number,
): Promise<{ readonly bytes: Uint8Array; readonly compressor: Request["compressor"] }> {
  if (sent.length < COMPRESSED_HEADER_BYTES) throw messageError("its header is truncated");
  const plainBytes = readInt32(sent, HEADER_BYTES + 4);
  checkLength(HEADER_BYTES + plainBytes, maxBytes);
  const id = sent[HEADER_BYTES + 8]!;
  const name = COMPRESSORS.get(id);
  const method =
    name === "snappy" ? snappy(TurnBudget.of(clock)) : name && compressors.standard?.[name];
  let plain = sent.subarray(COMPRESSED_HEADER_BYTES);
  if (method !== undefined) {
    plain = await method.decompress(plain, plainBytes).catch((error: unknown) => {
      throw isKvsError(error) ? messageError("its compressed bytes are damaged") : error;
    });
  } else if (id !== NOOP_COMPRESSOR)
    throw messageError(`compressor ${id} was not offered by the server`);
  if (plain.length !== plainBytes)
    throw messageError("its uncompressed length does not match its header");
  const bytes = concatBytes([sent.subarray(0, HEADER_BYTES), plain]);
  const view = new DataView(bytes.buffer, bytes.byteOffset);
  view.setInt32(0, bytes.length, true);
  view.setInt32(12, readInt32(sent, HEADER_BYTES), true);
  return { bytes, compressor: method && { id, method } };
}

function parse(
  bytes: Uint8Array,
  compressor: Request["compressor"],
): Request & { readonly body: MessageBody } {
  const operation = readInt32(bytes, 12);
  const isLegacy = operation === Operation.QUERY;
  if (!isLegacy && operation !== Operation.MESSAGE) {
    throw messageError(`opcode ${operation} is not supported`);
  }
  const flags = isLegacy ? 0 : readInt32(bytes, HEADER_BYTES);
  if ((flags & UNKNOWN_REQUIRED_FLAGS) !== 0) throw messageError("it has unknown required flags");
  const { body, database } = isLegacy ? readQuery(bytes) : readSections(bytes);
  const refusal = refusalOf(body, database);
  return {
    id: readInt32(bytes, 4),
    plainBytes: bytes.length,
    body,
    database: refusal === undefined ? database! : "",
    refusal,
    isLegacy,
    wantsAnswer: (flags & Flag.MORE_TO_COME) === 0,
    allowsExhaust: (flags & Flag.EXHAUST_ALLOWED) !== 0,
    compressor,
    replyCount: 0,
  };
}

interface Addressed {
  readonly body: MessageBody;
  readonly database: string | undefined;
}

interface Section {
  readonly from: number;
  readonly to: number;
}

/** MongoDB takes no more in one message. */
const SEQUENCES_MAX = 2;

function readSections(bytes: Uint8Array): Addressed {
  const end = bytes.length - (hasChecksum(bytes) ? 4 : 0);
  const commands: Section[] = [];
  const sequences: Section[] = [];
  for (let at = HEADER_BYTES + 4; at < end;) {
    const kind = bytes[at++]!;
    if (kind > 1) throw messageError(`it has a section of an unknown kind (${kind})`);
    const to = kind === 0 ? valueEnd(bytes, Bson.DOCUMENT, at, end) : at + readInt32(bytes, at);
    if (to < at + 5 || to > end) throw messageError("a section has an invalid length");
    (kind === 0 ? commands : sequences).push({ from: at, to });
    if (commands.length > 1 || sequences.length > SEQUENCES_MAX) {
      throw messageError("it has too many sections");
    }
    at = to;
  }
  if (commands.length === 0) throw messageError("it has no command");
  const body = new MessageBody(bytes);
  body.addDocument(commands[0]!.from, commands[0]!.to);
  for (const { from, to } of sequences) body.addSequence(from + 4, to);
  return { body, database: body.text("$db") };
}

function readQuery(bytes: Uint8Array): Addressed {
  const namespaceEnd = textEnd(bytes, HEADER_BYTES + 4, bytes.length);
  const from = namespaceEnd + 8;
  const to = namespaceEnd < 0 ? -1 : valueEnd(bytes, Bson.DOCUMENT, from, bytes.length);
  if (to < 0) throw messageError("its query is not valid BSON");
  let body = new MessageBody(bytes);
  body.addDocument(from, to);
  // Drivers wrap the command if they add a read preference.
  const wrapped = body.documentAt("$query");
  if (wrapped !== undefined) (body = new MessageBody(bytes)).addDocument(wrapped.from, wrapped.to);
  const namespace = stepOf(bytes, HEADER_BYTES + 4, namespaceEnd - 1);
  return { body, database: namespace.endsWith(".$cmd") ? namespace.slice(0, -5) : undefined };
}

function refusalOf(body: MessageBody, database: string | undefined): KvsError | undefined {
  if (body.duplicate !== undefined) {
    return conversionError("CODEC_DUPLICATE_NAME", [body.duplicate], "occurs twice in the command");
  }
  if (database !== undefined) return undefined;
  return conversionError("CODEC_MALFORMED", ["$db"], "must name the database of the command");
}

function hasChecksum(bytes: Uint8Array): boolean {
  return readInt32(bytes, 12) === Operation.MESSAGE && (bytes[HEADER_BYTES]! & Flag.CHECKSUM) !== 0;
}

function checkChecksum(bytes: Uint8Array, computed: number): void {
  if (computed !== readInt32(bytes, bytes.length - 4)) throw messageError("its checksum is wrong");
}

function checkLength(length: number, maxBytes: number): void {
  if (length >= HEADER_BYTES && length <= maxBytes) return;
  throw messageError(
    `its declared length is ${length} bytes, but must be from ${HEADER_BYTES} to ${maxBytes}`,
  );
}

/**
 * The message that answers a request. It has `ok: 1` unless the reply has `ok: 0`. A long reply to a compressed request
 * is compressed outside the event loop or in several turns, and gives a promise. A reply with a long
 * batch comes in pieces, so that the batch is not copied.
 *
 * @param options `moreToCome`: another reply follows unasked; only if the request `allowsExhaust`.
 * @throws {KvsError} as `BsonWriter`, and never through the promise. Answer with that error instead.
 */
export function writeReply(
  request: Request,
  reply: Reply,
  options: { readonly moreToCome?: boolean } = {},
): Soon<Uint8Array> | Uint8Array[] {
  const { output } = replyWriter;
  output.reset();
  const answered = request.id + request.replyCount;
  output.u32(0);
  output.u32((answered + 1) >>> 0);
  output.u32(answered >>> 0);
  if (request.isLegacy) {
    output.u32(Operation.REPLY);
    output.zeros(16);
    output.u32(1);
  } else {
    output.u32(Operation.MESSAGE);
    output.u32(options.moreToCome === true ? Flag.MORE_TO_COME : 0);
    output.u8(0);
  }
  const uncopied = replyWriter.reply(reply);
  output.patchU32(0, output.position + (uncopied?.array.byteLength ?? 0));
  request.replyCount++;
  const { compressor } = request;
  if (uncopied !== undefined) {
    const { array, at } = uncopied;
    const frame = output.take();
    const pieces = [frame.subarray(0, at), ...array.pieces, frame.subarray(at)];
    return compressor === undefined ? pieces : compress(concatBytes(pieces), compressor);
  }
  if (output.position < COMPRESSED_FROM_BYTES)
    return shortReplies.copy(output.buffer, 0, output.position);
  return compressor === undefined ? output.take() : compress(output.take(), compressor);
}

/** Emptied before each use. A writer of its own for each reply would cost more than writing a short one. */
const replyWriter = new BsonWriter(4096);
const shortReplies = new ByteSlabs();

async function compress(
  plain: Uint8Array,
  { id, method }: NonNullable<Request["compressor"]>,
): Promise<Uint8Array> {
  const packed = await method.compress(plain.subarray(HEADER_BYTES));
  if (COMPRESSED_HEADER_BYTES + packed.length >= plain.length) return plain;
  const bytes = concatBytes([plain.subarray(0, COMPRESSED_HEADER_BYTES), packed]);
  const view = new DataView(bytes.buffer, bytes.byteOffset);
  view.setInt32(0, bytes.length, true);
  view.setInt32(12, Operation.COMPRESSED, true);
  view.setInt32(HEADER_BYTES, readInt32(plain, 12), true);
  view.setInt32(HEADER_BYTES + 4, plain.length - HEADER_BYTES, true);
  view.setUint8(HEADER_BYTES + 8, id);
  return bytes;
}

/** The length of a message as it was sent or once it is expanded, whichever is greater. */
export function longestForm(head: Uint8Array, maxBytes: number): number {
  const plainBytes = readInt32(head, 12) === Operation.COMPRESSED ? readInt32(head, 20) : 0;
  return Math.max(readInt32(head, 0), Math.min(plainBytes, maxBytes));
}

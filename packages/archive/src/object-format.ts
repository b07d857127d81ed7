/**
 * The envelope of every object in a target.
 *
 *   offset  size  field        integers are little-endian
 *        0     8  magic        "KVSARCH\n"
 *        8     1  version      1
 *        9     1  method       1 zstd with a checksum, 2 a bare zstd frame
 *       10     …  timeline     the timeline's random id (varint length, text)
 *        …     …  writer       the random id of the writer that made the object (varint length, text)
 *        …     …  master key   its name (varint length, text); empty if the object is not encrypted
 *        …     …  data key     wrapped by the master key (varint length, bytes)
 *        …     …  length       of the content (varint)
 *        …     …  blocks       one for each MiB of content: [ nonce (12) tag (16) ] length (varint) compressed bytes
 *        …     4  checksum     CRC-32 of all bytes before
 *
 * 1. The checksum exposes damage to a reader without a key. It begins with the object's name, so an object that was stored
 *    under another name is damaged too.
 * 2. A block is compressed and then encrypted. Its tag covers the header, the object's name and the block's number, so
 *    nobody without the key can alter, move or exchange objects or blocks unnoticed.
 * 3. Each object carries its own wrapped key. An old master key is therefore needed only until retention has removed the
 *    objects of its time.
 *
 * Format: docs/formats/archive.md.
 */
import {
  ByteReader,
  ByteWriter,
  concatBytes,
  crc32,
  encodeBase64,
  encodeUtf8,
} from "@kvs/codec/internal";
import {
  type Cipher,
  type Environment,
  KEY_BYTES,
  type KeyContext,
  type KeyProvider,
  NONCE_BYTES,
  TAG_BYTES,
  TurnBudget,
  type WrappedKey,
  isKvsError,
} from "@kvs/env/internal";
import { archiveError, damagedObject } from "./archive-error.ts";

const MAGIC: Uint8Array = encodeUtf8("KVSARCH\n");
const VERSION = 1;
const METHOD_CHECKED_ZSTD = 1;
const METHOD_BARE_ZSTD = 2;
const CHECKSUM_BYTES = 4;
/** Content that is compressed and encrypted by one call. */
const BLOCK_BYTES: number = 1 << 20;
/** Its nonce, tag and length. */
const BLOCK_HEAD_BYTES_MAX: number = NONCE_BYTES + TAG_BYTES + 4;
const BLOCKS_AHEAD = 2;
/** No object is longer, nor is its content: a full log segment, and the longest batch behind it. */
export const OBJECT_BYTES_MAX: number = 96 << 20;
/** Unwrapped keys that a reader keeps. It meets a new one with each restart of the writer and each full backup. */
const KEYS_KEPT_MAX = 64;

/** Who made an object. Both ids are 16 hexadecimal digits, and say nothing about the data. */
export interface ObjectOrigin {
  readonly timelineId: string;
  readonly writerId: string;
}

/** An object whose checksum is right. Its origin can be read without a key. */
export interface StoredObject extends ObjectOrigin {
  readonly name: string;
  /** All of it, as it is stored. */
  readonly bytes: Uint8Array;
  readonly method: number;
  readonly wrappedKey: WrappedKey | undefined;
  readonly contentBytes: number;
  readonly header: Uint8Array;
  readonly blocks: Uint8Array;
}

interface DataKey {
  readonly timelineId: string;
  readonly wrapped: WrappedKey;
  readonly cipher: Cipher;
}

/** Packs and unpacks objects. With a key provider it encrypts all that it packs, and refuses what is not encrypted. */
export class ObjectPacker {
  readonly #environment: Environment;
  readonly #provider: KeyProvider | undefined;
  readonly #isFast: boolean;
  readonly #unwrapped = new Map<string, Cipher>();
  #key: DataKey | undefined;

  /** @param isFast For the log: `pack` compresses lightly, and takes two of the four threads that the disk needs too. */
  constructor(environment: Environment, provider: KeyProvider | undefined, isFast = false) {
    this.#isFast = isFast;
    this.#environment = environment;
    this.#provider = provider;
  }

  get isEncrypting(): boolean {
    return this.#provider !== undefined;
  }

  /** The next object gets a fresh data key, wrapped by the newest master key. */
  renewKey(): void {
    this.#key = undefined;
  }

  /** @throws {KvsError} `KEY_UNAVAILABLE`. */
  async pack(name: string, origin: ObjectOrigin, content: Uint8Array): Promise<Uint8Array> {
    const { compressors, random, clock } = this.#environment;
    const key = await this.#keyFor(origin.timelineId);
    // The bare compressor works outside the event loop. Simulations do not have it.
    const bare = compressors.standard?.zstd;
    const writer = new ByteWriter();
    writer.bytes(MAGIC);
    writer.u8(VERSION);
    writer.u8(bare === undefined ? METHOD_CHECKED_ZSTD : METHOD_BARE_ZSTD);
    writer.varString(origin.timelineId);
    writer.varString(origin.writerId);
    writer.varString(key?.wrapped.masterKeyName ?? "");
    writer.varBytes(key?.wrapped.bytes ?? new Uint8Array(0));
    writer.varint(content.length);
    const header = writer.toBytes();
    const blocks: { readonly seal: Uint8Array; readonly bytes: Uint8Array }[] = [];
    let nextAt = 0;
    const packBlocks = async (): Promise<void> => {
      while (nextAt < content.length) {
        const at = nextAt;
        nextAt += BLOCK_BYTES;
        const plain = content.subarray(at, at + BLOCK_BYTES);
        if (bare === undefined) await TurnBudget.of(clock).wait();
        const bytes = await (bare?.compress(plain, this.#isFast) ??
          compressors.zstd.compress(plain));
        const seal = new Uint8Array(key === undefined ? 0 : NONCE_BYTES + TAG_BYTES);
        if (key !== undefined) {
          const nonce = random.fill(seal.subarray(0, NONCE_BYTES));
          const [tag, associated] = [seal.subarray(NONCE_BYTES), associatedOf(header, name, at)];
          key.cipher.seal({ nonce, tag, associated }, bytes, bytes);
        }
        blocks[at / BLOCK_BYTES] = { seal, bytes };
      }
    };
    await Promise.all(this.#isFast ? [packBlocks(), packBlocks()] : [packBlocks()]);
    const blockBytes = blocks.reduce(
      (sum, { bytes }) => sum + bytes.length + BLOCK_HEAD_BYTES_MAX,
      0,
    );
    const object = new ByteWriter({ initialBytes: header.length + blockBytes + CHECKSUM_BYTES });
    object.bytes(header);
    for (const { seal, bytes } of blocks) {
      object.bytes(seal);
      object.varBytes(bytes);
    }
    object.u32(checksumOf(name, object.view()));
    return object.view();
  }

  /** @throws {KvsError} `ARCHIVE_DAMAGED`, `ARCHIVE_KEY_MISMATCH`; errors of the key provider. */
  async unpack(object: StoredObject): Promise<Uint8Array> {
    const blocks: Uint8Array[] = [];
    for await (const block of this.unpackBlocks(object)) blocks.push(block);
    return blocks.length === 1 ? blocks[0]! : concatBytes(blocks);
  }

  /** As `unpack`, in pieces. Each is authentic, and the next ones are decompressed while the caller uses it. */
  async *unpackBlocks(object: StoredObject): AsyncGenerator<Uint8Array, void, undefined> {
    const { name, header, contentBytes } = object;
    const { compressors, clock } = this.#environment;
    const cipher = await this.#cipherOf(object);
    const isBare = object.method === METHOD_BARE_ZSTD;
    const compressor = isBare ? compressors.standard?.zstd : compressors.zstd;
    if (compressor === undefined) throw unknownVersion(name);
    const reader = new ByteReader(object.blocks);
    const pending: Promise<Uint8Array>[] = [];
    try {
      for (let at = 0; at < contentBytes; at += BLOCK_BYTES) {
        await TurnBudget.of(clock).wait();
        const block = readBlock(reader, cipher, associatedOf(header, name, at));
        if (block === undefined) throw damagedObject(name, "was modified or replaced");
        const plainBytes = Math.min(BLOCK_BYTES, contentBytes - at);
        const plain = Promise.resolve(compressor.decompress(block, plainBytes));
        plain.catch(() => undefined); // it is reported when its turn comes
        if (pending.push(plain) > BLOCKS_AHEAD) yield await pending.shift()!;
      }
      reader.expectEnd();
      for (const plain of pending) yield await plain;
    } catch (error) {
      throw asDamage(name, error);
    }
  }

  async #keyFor(timelineId: string): Promise<DataKey | undefined> {
    if (this.#provider === undefined) return undefined;
    if (this.#key?.timelineId === timelineId) return this.#key;
    const { random, ciphers } = this.#environment;
    const secret = random.fill(new Uint8Array(KEY_BYTES));
    try {
      const wrapped = await this.#provider.wrap(secret, contextOf(timelineId));
      this.#key = { timelineId, wrapped, cipher: ciphers.aes256Gcm(secret) };
      return this.#key;
    } finally {
      secret.fill(0);
    }
  }

  async #cipherOf({ name, timelineId, wrappedKey }: StoredObject): Promise<Cipher | undefined> {
    if (this.#provider === undefined && wrappedKey === undefined) return undefined;
    if (this.#provider === undefined || wrappedKey === undefined) {
      const message =
        wrappedKey === undefined
          ? `${name} is not encrypted, so it cannot be authenticated with the key; ` +
            "if that backup was made without a key, read it without one"
          : `${name} is encrypted; supply the master key "${wrappedKey.masterKeyName}"`;
      throw archiveError("ARCHIVE_KEY_MISMATCH", message, { details: { object: name } });
    }
    const id = `${timelineId} ${wrappedKey.masterKeyName} ${encodeBase64(wrappedKey.bytes)}`;
    const known = this.#unwrapped.get(id);
    if (known !== undefined) return known;
    const secret = await this.#provider.unwrap(wrappedKey, contextOf(timelineId));
    const cipher = this.#environment.ciphers.aes256Gcm(secret);
    secret.fill(0);
    if (this.#unwrapped.size >= KEYS_KEPT_MAX) this.#unwrapped.clear();
    this.#unwrapped.set(id, cipher);
    return cipher;
  }
}

/**
 * Checks an object and reads its header.
 *
 * @throws {KvsError} `ARCHIVE_DAMAGED`, `ARCHIVE_UNKNOWN_VERSION`.
 */
export function parseObject(name: string, bytes: Uint8Array): StoredObject {
  const end = bytes.length - CHECKSUM_BYTES;
  const isIntact =
    end > MAGIC.length &&
    MAGIC.every((byte, at) => bytes[at] === byte) &&
    new ByteReader(bytes, end).u32() === checksumOf(name, bytes.subarray(0, end));
  if (!isIntact) throw damagedObject(name, "failed its checksum");
  try {
    const reader = new ByteReader(bytes, MAGIC.length, end);
    if (reader.u8() !== VERSION) throw unknownVersion(name);
    const method = reader.u8();
    if (method !== METHOD_CHECKED_ZSTD && method !== METHOD_BARE_ZSTD) throw unknownVersion(name);
    const origin = { timelineId: reader.varString(), writerId: reader.varString() };
    const key = { masterKeyName: reader.varString(), bytes: reader.varBytes() };
    const wrappedKey = key.masterKeyName === "" ? undefined : key;
    const contentBytes = reader.varint();
    // Without a block there would be no tag.
    if (contentBytes === 0 || contentBytes > OBJECT_BYTES_MAX) {
      throw damagedObject(name, "has an invalid length");
    }
    const header = bytes.subarray(0, reader.position);
    const blocks = bytes.subarray(reader.position, end);
    return { name, bytes, ...origin, method, wrappedKey, contentBytes, header, blocks };
  } catch (error) {
    throw asDamage(name, error);
  }
}

/** Turns a decoder's error into `ARCHIVE_DAMAGED`, and leaves other errors as they are. */
export function asDamage(name: string, error: unknown): unknown {
  const isMalformed = isKvsError(error) && error.code.startsWith("CODEC_");
  return isMalformed ? damagedObject(name, "is malformed") : error;
}

/** @returns `undefined` if the block is not authentic. */
function readBlock(
  reader: ByteReader,
  cipher: Cipher | undefined,
  associated: Uint8Array,
): Uint8Array | undefined {
  if (cipher === undefined) return reader.varBytes();
  const message = { nonce: reader.bytes(NONCE_BYTES), tag: reader.bytes(TAG_BYTES), associated };
  const sealed = reader.varBytes();
  const block = new Uint8Array(sealed.length);
  return cipher.open(message, sealed, block) ? block : undefined;
}

function associatedOf(header: Uint8Array, name: string, at: number): Uint8Array {
  return concatBytes([header, encodeUtf8(`${name}\n${at / BLOCK_BYTES}`)]);
}

function checksumOf(name: string, bytes: Uint8Array): number {
  return crc32(bytes, crc32(encodeUtf8(name)));
}

function contextOf(timelineId: string): KeyContext {
  return { storeId: timelineId, keyId: 1 };
}

function unknownVersion(name: string): Error {
  const message = `${name} was written by a newer version of KVS; upgrade to read it`;
  return archiveError("ARCHIVE_UNKNOWN_VERSION", message, { details: { object: name } });
}

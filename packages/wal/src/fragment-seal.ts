/**
 * How a fragment is sealed: AES-256-GCM under one key, by itself or in a block with those that follow
 * (see block-seal.ts). A sealed fragment has flag 4, and its payload begins with the seal:
 *
 *   offset  size  field      integers are little-endian
 *        0     4  keyId      number of the key; at least 1
 *        4    12  nonce      never used twice with one key
 *       16    16  tag        of the content and of what it is bound to
 *       32     …  content    the record's bytes, encrypted
 *
 * The tag binds the content to its place (36 bytes, in no file):
 *
 *        0     8  logId
 *        8     8  start          position of the fragment's header
 *       16     4  length         of the payload, seal included
 *       20     4  epoch
 *       24     1  kind
 *       25     1  flags          without those of blocks
 *       26     2  zero
 *       28     4  syncedDistance
 *       32     4  keyId
 *
 * and in a block 16 more for each that follows: length, epoch, kind, flags, 2 of zero, syncedDistance.
 * Where these are follows from the lengths before.
 *
 * 1. The checksum is of the bytes on disk, so that a torn tail and damage are told apart without
 *    keys, and bytes can be copied (repair file, archive) without opening them.
 * 2. A position is written again only in a later epoch, so that no two fragments that were ever
 *    sealed are bound to the same place: one cannot stand for the other.
 * 3. Kinds and lengths are not hidden.
 *
 * Format: docs/formats/wal.md. Source: NIST SP 800-38D.
 */
import { readU32 } from "@kvs/codec/internal";
import {
  type Cipher,
  type CipherMessage,
  type DataKeys,
  NONCE_BYTES,
  NonceSequence,
  type Random,
  assert,
  requireInteger,
} from "@kvs/env/internal";

import { FRAGMENT_HEADER_BYTES, BLOCK_FLAGS, SEAL_BYTES, STEP_BYTES } from "./record-format.ts";
import { LOG_ID_BYTES, type LogIdentity, putUint64 } from "./segment-format.ts";
import { aCipher } from "./wal-arguments.ts";
import { currentKeyUnknown } from "./wal-error.ts";

const NONCE_OFFSET = 4;
const TAG_OFFSET: number = NONCE_OFFSET + NONCE_BYTES;
const BINDING_BYTES: number = LOG_ID_BYTES + 28;
/** For each fragment of a block but the first. */
const ENTRY_BYTES = 16;
/** Where the fields that an entry has begin in the binding's first part. */
const FIRST_ENTRY: number = LOG_ID_BYTES + 8;

/** What a seal binds a fragment to. */
export interface SealedHeader {
  readonly epoch: number;
  readonly kind: number;
  readonly flags: number;
  readonly syncedDistance: number;
}

/** With its place, and the length of its payload. */
export interface PlacedHeader extends SealedHeader {
  readonly start: number;
  readonly length: number;
}

/** Fragments that were sealed together. */
export interface SealedBlock {
  /** At least one, in order. */
  readonly headers: readonly PlacedHeader[];
  /** Of the first one. */
  readonly seal: Uint8Array;
  /** All contents, one behind the other; opened in place. */
  readonly text: Uint8Array;
}

/** A key that records are sealed with. */
export interface SealKey {
  readonly id: number;
  readonly cipher: Cipher;
}

/** Seals new fragments, each record under the key that is current when it is appended. */
export class FragmentSealer {
  readonly #keys: DataKeys;
  readonly #nonces: NonceSequence;
  readonly #binding: SealBinding;
  #key: SealKey | undefined;

  /** @param random A cryptographic generator: nonces begin with what it gives. */
  constructor(keys: DataKeys, random: Random, identity: LogIdentity) {
    this.#keys = keys;
    this.#nonces = new NonceSequence(random);
    this.#binding = new SealBinding(identity);
  }

  /**
   * The key of the next record.
   *
   * @returns The same object as long as it is the same key.
   * @throws {KvsError} `WAL_KEY_UNKNOWN`: nothing may be appended.
   */
  currentKey(): SealKey {
    const id = this.#keys.currentId;
    requireInteger("keys.currentId", id, 1, 0xffff_ffff);
    const cipher = findCipher(this.#keys, id);
    if (cipher === undefined) throw currentKeyUnknown(id);
    if (this.#key?.id !== id) this.#key = { id, cipher };
    return this.#key;
  }

  /**
   * Seals a fragment in place, by itself.
   *
   * @param target Holds the content behind the place of header and seal.
   * @param offset Of the fragment's header, which may be written before or after.
   * @param header `start` is the position of `target[offset]`; `length` that of the payload, seal
   *   included.
   */
  seal(target: Uint8Array, offset: number, header: PlacedHeader, key: SealKey): void {
    const content = contentOf(target, offset, header);
    key.cipher.seal(this.#beginFragment(target, offset, header, key), content, content);
  }

  /** As `seal`, of a long fragment: 60 MB take over 100 ms. Others may be sealed between its steps. */
  *sealInSteps(
    target: Uint8Array,
    offset: number,
    header: PlacedHeader,
    key: SealKey,
  ): Iterable<void> {
    const { cipher } = key;
    const content = contentOf(target, offset, header);
    const message = this.#beginFragment(target, offset, header, key);
    if (cipher.sealInSteps === undefined) cipher.seal(message, content, content);
    else yield* cipher.sealInSteps(message, content, STEP_BYTES);
  }

  /** Seals `plain` into `sealed`, and writes the seal. */
  sealText(
    { seal, associated, key }: { seal: Uint8Array; associated: Uint8Array; key: SealKey },
    plain: Uint8Array,
    sealed: Uint8Array,
  ): void {
    key.cipher.seal(this.#begin(seal, associated, key), plain, sealed);
  }

  /** For a block, to which it belongs alone. */
  newBinding(): SealBinding {
    return this.#binding.another();
  }

  #beginFragment(
    target: Uint8Array,
    offset: number,
    header: PlacedHeader,
    key: SealKey,
  ): CipherMessage {
    const from = offset + FRAGMENT_HEADER_BYTES;
    this.#binding.begin(header, header.length, header.start, key.id);
    return this.#begin(target.subarray(from, from + SEAL_BYTES), this.#binding.bytes(), key);
  }

  /** Writes the key's number and a new nonce into a seal. */
  #begin(seal: Uint8Array, associated: Uint8Array, key: SealKey): CipherMessage {
    assert(seal.length === SEAL_BYTES, "a seal has 32 bytes");
    seal[0] = key.id;
    seal[1] = key.id >>> 8;
    seal[2] = key.id >>> 16;
    seal[3] = key.id >>> 24;
    this.#nonces.writeNext(seal, NONCE_OFFSET);
    const nonce = seal.subarray(NONCE_OFFSET, TAG_OFFSET);
    const tag = seal.subarray(TAG_OFFSET);
    return { nonce, associated, tag };
  }
}

function contentOf(target: Uint8Array, offset: number, { length }: PlacedHeader): Uint8Array {
  const from = offset + FRAGMENT_HEADER_BYTES;
  return target.subarray(from + SEAL_BYTES, from + length);
}

/** The key that a sealed payload names. */
export function sealKeyId(payload: Uint8Array): number {
  assert(payload.length >= SEAL_BYTES, "a sealed payload begins with its seal");
  return readU32(payload, 0);
}

/** Opens sealed fragments. */
export class FragmentOpener {
  readonly #keys: DataKeys | undefined;
  readonly #binding: SealBinding;

  constructor(keys: DataKeys | undefined, identity: LogIdentity) {
    this.#keys = keys;
    this.#binding = new SealBinding(identity);
  }

  /**
   * Opens a payload in place.
   *
   * @returns The content, a view of the same bytes; or why there is none, and then the bytes must
   *   not be used.
   */
  open(
    header: SealedHeader,
    start: number,
    payload: Uint8Array,
  ): Uint8Array | "unknown key" | "not authentic" {
    const { length } = payload;
    const seal = payload.subarray(0, SEAL_BYTES);
    const text = payload.subarray(SEAL_BYTES);
    return this.openBlock({ headers: [{ ...header, start, length }], seal, text });
  }

  /** Opens the contents of a block in place. As `open`. */
  openBlock({ headers, seal, text }: SealedBlock): Uint8Array | "unknown key" | "not authentic" {
    const keyId = sealKeyId(seal);
    const cipher = keyId === 0 ? undefined : findCipher(this.#keys, keyId);
    if (cipher === undefined) return "unknown key";
    const first = headers[0];
    assert(first !== undefined, "a block has a first fragment");
    const binding = this.#binding;
    binding.begin(first, first.length, first.start, keyId);
    for (let at = 1; at < headers.length; at++) binding.add(headers[at]!, headers[at]!.length);
    const nonce = seal.subarray(NONCE_OFFSET, TAG_OFFSET);
    const tag = seal.subarray(TAG_OFFSET, SEAL_BYTES);
    const isOpened = cipher.open({ nonce, associated: binding.bytes(), tag }, text, text);
    return isOpened ? text : "not authentic";
  }
}

/** Builds the associated data of one fragment or block after the other, in the same bytes. */
export class SealBinding {
  readonly #identity: LogIdentity;
  #bytes: Uint8Array = new Uint8Array(BINDING_BYTES);
  #view: DataView = new DataView(this.#bytes.buffer);
  #fill = BINDING_BYTES;

  constructor(identity: LogIdentity) {
    assert(identity.logId.length === LOG_ID_BYTES, "a log id has 8 bytes");
    this.#identity = identity;
    this.#bytes.set(identity.logId);
  }

  another(): SealBinding {
    return new SealBinding(this.#identity);
  }

  /** Valid until the next call of any method. */
  bytes(): Uint8Array {
    return this.#bytes.subarray(0, this.#fill);
  }

  /** @param header Of the first fragment. @param length Of its payload. */
  begin(header: SealedHeader, length: number, start: number, keyId: number): void {
    this.#fill = BINDING_BYTES;
    putUint64(this.#view, LOG_ID_BYTES, start);
    this.#put(FIRST_ENTRY, header, length);
    this.#view.setUint32(FIRST_ENTRY + ENTRY_BYTES, keyId, true);
  }

  /** The fragment that follows in the block. */
  add(header: SealedHeader, length: number): void {
    const at = this.#fill;
    this.#fill = at + ENTRY_BYTES;
    if (this.#fill > this.#bytes.length) this.#grow();
    this.#put(at, header, length);
  }

  #put(at: number, header: SealedHeader, length: number): void {
    const view = this.#view;
    view.setUint32(at, length, true);
    view.setUint32(at + 4, header.epoch, true);
    view.setUint32(at + 8, header.kind | ((header.flags & ~BLOCK_FLAGS) << 8), true);
    view.setUint32(at + 12, header.syncedDistance, true);
  }

  #grow(): void {
    const larger = new Uint8Array(4 * this.#bytes.length);
    larger.set(this.#bytes);
    this.#bytes = larger;
    this.#view = new DataView(larger.buffer);
  }
}

/** Calls `keys.cipherOf`, and checks what it returns. */
function findCipher(keys: DataKeys | undefined, keyId: number): Cipher | undefined {
  const cipher = keys?.cipherOf(keyId);
  if (cipher !== undefined) aCipher("keys.cipherOf()", cipher);
  return cipher;
}

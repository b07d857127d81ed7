import { ByteWriter, varintLength } from "@kvs/codec/internal";
import { type TurnBudget } from "@kvs/env";
import { type Mutation } from "@kvs/txn";
import {
  type LoggedChange,
  fieldsOf,
  offsetKey,
  writeChangeHead,
} from "../../rows/change-log-rows.ts";

/** Changes up to this length lie in their head. */
export const CHUNK_BYTES: number = 1 << 20;
/** A part is cut into pieces of at most this length, so that neither memory nor turns grow with its documents. */
const PIECE_BYTES: number = 2 * CHUNK_BYTES;

type Piece = Extract<Mutation, { type: "put" }>;

/** Encodes the changes of one commit. Whenever they exceed a chunk, it stores them as a part; the rest is for the head. */
export class CommitWriter {
  /** How many changes it has taken, and how many of them lie in parts. */
  count = 0;
  staged = 0;
  readonly #offset: number;
  readonly #turns: TurnBudget;
  readonly #store: (piece: Piece) => Promise<void>;
  readonly #writer = new ByteWriter({ initialBytes: 256 });
  #storedBytes = 0;
  /** How many pieces of the current part are stored. */
  #pieceCount = 0;

  constructor(offset: number, turns: TurnBudget, store: (piece: Piece) => Promise<void>) {
    this.#offset = offset;
    this.#turns = turns;
    this.#store = store;
  }

  /** The changes that lie in no part. */
  get tail(): Uint8Array {
    return this.#writer.view();
  }

  /** @returns False if the commit would be longer than `maxBytes` with this change. The writer is of no use then. */
  async add(change: LoggedChange, maxBytes: number): Promise<boolean> {
    const writer = this.#writer;
    const fields = fieldsOf(change);
    writeChangeHead(writer, ++this.count, change);
    const bytes = fields.reduce((sum, { length }) => sum + varintLength(length) + length, 0);
    if (this.#storedBytes + writer.position + bytes > maxBytes) return false;
    // A piece has the ordinal of the last change of its part, so a change that is cut has to end the part.
    const endsPart = writer.position + bytes > CHUNK_BYTES;
    for (const field of fields) {
      writer.varint(field.length);
      for (let from = 0; from < field.length; from += CHUNK_BYTES) {
        const slice = field.subarray(from, from + CHUNK_BYTES);
        if (writer.position + slice.length > PIECE_BYTES) await this.#storePiece();
        writer.bytes(slice);
      }
    }
    if (endsPart) await this.endPart();
    return true;
  }

  /** Stores the tail as a part, unless it is empty. */
  async endPart(): Promise<void> {
    if (this.#writer.position > 0) await this.#storePiece();
    this.staged = this.count;
    this.#pieceCount = 0;
  }

  async #storePiece(): Promise<void> {
    const key = offsetKey(this.#offset, this.count, this.#pieceCount++);
    const value = this.#writer.view();
    this.#storedBytes += value.length;
    await this.#turns.wait();
    await this.#store({ type: "put", key, value });
    this.#writer.reset();
  }
}

import {
  ByteReader,
  ByteSlabs,
  SHORT_LIVED_SLAB_BYTES,
  varintLength,
  writeVarint,
} from "@kvs/codec/internal";
import { assert } from "@kvs/env/internal";
import { type NumberedWrite } from "@kvs/protocol";
import { type Term } from "@kvs/raft";
import { type Timestamp, takeHeadroom } from "@kvs/txn/internal";
import { serverError } from "../base/server-error.ts";

/** The term in which a command was evaluated, and the timestamp that becomes its version. */
export interface CommandHead {
  readonly term: Term;
  readonly timestamp: Timestamp;
}

/** Identifies the client's write that a command carries. */
export type CommandNumber = Pick<NumberedWrite, "session" | "sequence" | "floor">;

/**
 * The payload of an entry of the Raft log: a batch that the leader has evaluated, and the number of
 * the client's write. `RaftCommitLog` encodes it, and `StoreMachine.apply` decodes it on each node.
 *
 *   command = 1 term timestamp batch                             without a session
 *           | 2 term timestamp session sequence distance batch   with a session
 *
 * The format takes one byte, and the other fields before the batch are varints. `distance` is the
 * sequence minus the session's floor. In format 1, `session`, `sequence` and `floor` decode as 0. A
 * command with an empty batch opens a session, cancels a write, or is a barrier. Formats:
 * docs/formats/command.md, docs/formats/batch.md.
 */
export interface Command extends CommandHead, CommandNumber {
  /** A view of the command's bytes. */
  readonly batch: Uint8Array;
}

const FORMAT = 1;
const FORMAT_NUMBERED = 2;

/** The most bytes that a command adds to its batch: the format and five varints. */
export const COMMAND_HEAD_BYTES_MAX = 41;

/** The empty batch of a command that does not change the store. */
export const NO_BATCH: Uint8Array = new Uint8Array(0);

/**
 * Encodes commands into slabs that many commands share. That is cheap, and each command is soon copied into a larger
 * buffer.
 */
export class CommandEncoder {
  readonly #memory = new ByteSlabs(SHORT_LIVED_SLAB_BYTES);

  encode({ term, timestamp }: CommandHead, batch: Uint8Array, number?: CommandNumber): Uint8Array {
    const headBytes = headLength(term, timestamp, number);
    const inPlace = takeHeadroom(batch, headBytes);
    const bytes = inPlace ?? this.#memory.take(headBytes + batch.length);
    bytes[0] = number === undefined ? FORMAT : FORMAT_NUMBERED;
    let at = writeVarint(bytes, 1, term);
    at = writeVarint(bytes, at, timestamp);
    if (number !== undefined) {
      at = writeVarint(bytes, at, number.session);
      at = writeVarint(bytes, at, number.sequence);
      at = writeVarint(bytes, at, number.sequence - number.floor);
    }
    assert(at === headBytes, "a head is as long as its fields");
    if (inPlace === undefined) bytes.set(batch, at);
    return bytes;
  }
}

function headLength(term: Term, timestamp: Timestamp, number: CommandNumber | undefined): number {
  const length = 1 + varintLength(term) + varintLength(timestamp);
  if (number === undefined) return length;
  const { session, sequence, floor } = number;
  return length + varintLength(session) + varintLength(sequence) + varintLength(sequence - floor);
}

/**
 * Reads the command in the bytes [from, to).
 *
 * @throws {KvsError} `SERVER_UNKNOWN_COMMAND` if a newer release wrote it; `CODEC_…` if it is malformed.
 */
export function decodeCommand(bytes: Uint8Array, from?: number, to?: number): Command {
  const reader = new ByteReader(bytes, from, to);
  const format = reader.u8();
  if (format !== FORMAT && format !== FORMAT_NUMBERED) {
    const message =
      `the cluster's log has an entry in the unsupported format ${format}; ` +
      "upgrade this node to the version of the other nodes";
    throw serverError("SERVER_UNKNOWN_COMMAND", message, { details: { format } });
  }
  const term = reader.varint();
  const timestamp = reader.varint();
  const isNumbered = format === FORMAT_NUMBERED;
  const session = isNumbered ? reader.varint() : 0;
  const sequence = isNumbered ? reader.varint() : 0;
  const floor = isNumbered ? sequence - reader.varint() : 0;
  return { term, timestamp, session, sequence, floor, batch: reader.bytes(reader.remaining) };
}

import {
  COMPRESSED_BYTES_MIN,
  CompressedConnection,
  type CompressibleRange,
  type CompressionMethod,
  type Connection,
  type Environment,
  type KvsError,
  assert,
} from "@kvs/env/internal";

import { decodeFrame } from "../codec/frame-codec.ts";
import { isPiece } from "../codec/piece-codec.ts";
import { countOf } from "../core/entry.ts";
import { type Message } from "../core/message.ts";

/**
 * Configures the compression of entries sent to peers that also have compression enabled. Each
 * entry is compressed separately, because one message carries the entries of many callers.
 * Snapshots mix the data of all callers, so they are not compressed.
 */
export interface PeerCompression {
  readonly method: CompressionMethod;
  /**
   * Returns whether a command is safe to compress. Return false if it holds a secret together with
   * data that someone else controls, because the compressed size could reveal the secret. It is
   * called only for commands of at least 1 KiB.
   */
  readonly mayCompress: (command: Uint8Array) => boolean;
}

/** What a link knows when it sends a frame. */
export interface SendingLink {
  readonly cluster: number;
  readonly compression: PeerCompression;
  /** Whether the peer has said that it restores what is compressed. */
  readonly isTaken: () => boolean;
  /** The message that is being sent in pieces. */
  readonly long: () => Message | undefined;
}

/** Stands in for a connection to a peer. Its first frame, the hello, is too short to be compressed. */
export function compressing(
  environment: Environment,
  connection: Connection,
  link: SendingLink,
): Connection {
  const rangesOf = (frame: Uint8Array): readonly CompressibleRange[] =>
    frame.length >= COMPRESSED_BYTES_MIN && link.isTaken() ? entryRanges(frame, link) : [];
  const failed = (): void => connection.close("discard");
  const compressed = new CompressedConnection(environment, connection, { rangesOf, failed });
  compressed.begin(link.compression.method);
  return compressed;
}

/** Stands in for a connection that a peer opened. Nothing is sent over it. */
export function restoring(
  environment: Environment,
  connection: Connection,
  failed: (error: KvsError) => void,
): CompressedConnection {
  return new CompressedConnection(environment, connection, { rangesOf: () => [], failed });
}

function entryRanges(frame: Uint8Array, link: SendingLink): readonly CompressibleRange[] {
  const { cluster, compression } = link;
  if (isPiece(frame)) {
    // Beside one entry, a message has only terms and indexes.
    const long = link.long();
    assert(long !== undefined, "a piece is of a message");
    const isOneEntry =
      "entries" in long && long.entries.length === 1 && countOf(long.entries[0]!) === 1;
    return isOneEntry && longCommands(long).some(compression.mayCompress)
      ? [[0, frame.length]]
      : [];
  }
  // Decoded entries are views of the frame, which tells where they are.
  return decodeFrame(frame, { cluster })
    .messages.flatMap(longCommands)
    .filter(compression.mayCompress)
    .map(({ byteOffset, length }) => {
      const from = byteOffset - frame.byteOffset;
      return [from, from + length];
    });
}

function longCommands(message: Message): Uint8Array[] {
  const commands: Uint8Array[] = [];
  for (const { kind, data, offsets } of "entries" in message ? message.entries : []) {
    if (kind !== "command") continue;
    for (let at = 1; at < offsets.length; at++) {
      const [from, to] = [offsets[at - 1]!, offsets[at]!];
      if (to - from >= COMPRESSED_BYTES_MIN) commands.push(data.subarray(from, to));
    }
  }
  return commands;
}

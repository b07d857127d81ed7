/**
 * The log entries of a service. Numbers are varints.
 *
 *   commands     = 1 node session sequence after (length command)*
 *   open-session = 2 value
 *   admit        = 3 value
 *
 * Format: docs/formats/raft-service.md.
 */
import { ByteReader, ByteWriter } from "@kvs/codec";

import { type NodeId } from "../core/ids.ts";
import { logDamaged } from "../wal/log-error.ts";
import { readValue, writeValue } from "./values.ts";

export type ServiceEntry = CommandsEntry | OpenSessionEntry | AdmitEntry;

/** Commands that one process submitted, in order. */
export interface CommandsHeader {
  readonly node: NodeId;
  readonly session: number;
  /** Counts the session's batches, from 1. */
  readonly sequence: number;
  /** The batch that must be applied before this one, or 0. */
  readonly after: number;
}

export interface CommandsEntry extends CommandsHeader {
  readonly type: "commands";
  /** Stands at the first command. */
  readonly reader: ByteReader;
}

/** A node, as it introduces itself. */
export interface NodeIdentity {
  readonly node: NodeId;
  /** A random number that was drawn when the node's folder was made. */
  readonly folder: number;
  readonly address: string;
}

/** A process has started, and replaces the session of its predecessor. */
export interface OpenSessionEntry extends NodeIdentity {
  readonly type: "open-session";
  readonly session: number;
  readonly previous: number;
}

/** Reserves an id for a node that joins. */
export interface AdmitEntry extends NodeIdentity {
  readonly type: "admit";
}

const TYPE_NUMBERS = { commands: 1, "open-session": 2, admit: 3 } as const;
/** More than the type and four varints take, and than the length of a command. */
const HEADER_BYTES_MAX = 40;
const LENGTH_BYTES_MAX = 5;

export function encodeCommands(
  header: CommandsHeader,
  commands: readonly Uint8Array[],
): Uint8Array {
  let initialBytes = HEADER_BYTES_MAX;
  for (const { length } of commands) initialBytes += LENGTH_BYTES_MAX + length;
  const writer = new ByteWriter({ initialBytes });
  writer.u8(TYPE_NUMBERS.commands);
  for (const field of [header.node, header.session, header.sequence, header.after])
    writer.varint(field);
  for (const command of commands) writer.varBytes(command);
  return writer.view();
}

export function encodeEntry({ type, ...fields }: OpenSessionEntry | AdmitEntry): Uint8Array {
  const writer = new ByteWriter();
  writer.u8(TYPE_NUMBERS[type]);
  writeValue(writer, "an entry", fields);
  return writer.view();
}

/** @throws {KvsError} `RAFT_LOG_DAMAGED` for an unknown type; errors of the codec. */
export function decodeEntry(bytes: Uint8Array): ServiceEntry {
  const reader = new ByteReader(bytes);
  const type = reader.u8();
  if (type === TYPE_NUMBERS.commands) {
    const node = reader.varint();
    const session = reader.varint();
    const sequence = reader.varint();
    return { type: "commands", node, session, sequence, after: reader.varint(), reader };
  }
  if (type === TYPE_NUMBERS["open-session"])
    return { ...(readValue(reader) as OpenSessionEntry), type: "open-session" };
  if (type === TYPE_NUMBERS.admit) return { ...(readValue(reader) as AdmitEntry), type: "admit" };
  throw logDamaged(`an entry has the unknown type ${type}, so it was written by a newer version`);
}

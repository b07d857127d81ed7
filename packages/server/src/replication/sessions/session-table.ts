import { ByteReader, ByteWriter, crc32 } from "@kvs/codec";
import { type Environment, assert, readFile } from "@kvs/env/internal";
import { type Timestamp, replaceFile, timestampFromMs } from "@kvs/txn/internal";
import { serverError } from "../../base/server-error.ts";
import { type Command } from "../command.ts";

/** A session expires after this time without a write. */
const IDLE_MS = 3_600_000;
const REFERENCE_MS = 2_000_000_000_000;
const IDLE_TICKS: Timestamp =
  timestampFromMs(REFERENCE_MS + IDLE_MS) - timestampFromMs(REFERENCE_MS);
/** Beyond this many sessions one is evicted. With their records they take a few MB. */
const SESSIONS_MAX = 10_000;
/** How many records may accumulate before a session drops those below its floor. */
const PRUNE_RECORDS = 64;
const FORMAT = 1;
/** Owners lie between 1 and this number, in every release. */
const OWNER_MAX: number = 2 ** 52;

/** The version that is recorded for a write that had no effect and never will. */
export const NO_EFFECT: Timestamp = 0;

/**
 * The outcomes of one client's writes, from the session's floor on. The client has the responses to
 * all writes below the floor, so it will not retry them.
 */
export class SessionState {
  readonly id: number;
  /** Identifies the account that opened the session. `undefined` for an anonymous caller. */
  owner: number | undefined;
  /** Whether the owner is the subject of a JWT whose access is decided by rules. */
  isOfRuledJwt = false;
  floor = 1;
  /** The highest sequence that was executed or canceled. */
  highest = 0;
  /** The timestamp of the session's latest command. */
  lastTs: Timestamp;
  /** Whether the table has dropped this session. `WriteClaims` may still refer to it. */
  isRemoved = false;
  /** Pairs of sequence and version, in log order. Some may be below the floor. */
  #records: number[] = [];
  #pruneAt = 2 * PRUNE_RECORDS;

  constructor(id: number, lastTs: Timestamp) {
    this.id = id;
    this.lastTs = lastTs;
  }

  get recordCount(): number {
    return this.#records.length / 2;
  }

  /** @param stored The result of `storedOwner`. */
  setOwner(stored: number): void {
    this.isOfRuledJwt = stored > OWNER_MAX;
    this.owner = this.isOfRuledJwt ? 2 * OWNER_MAX - stored : stored;
  }

  /** Whether the session has expired at this timestamp. */
  isExpiredAt(timestamp: Timestamp): boolean {
    return timestamp - this.lastTs >= IDLE_TICKS;
  }

  /** Returns a write's version, `NO_EFFECT` if it was canceled, or `undefined` without a record. */
  find(sequence: number): Timestamp | undefined {
    if (sequence > this.highest) return undefined;
    const records = this.#records;
    for (let at = records.length - 2; at >= 0; at -= 2) {
      if (records[at] === sequence) return records[at + 1];
    }
    return undefined;
  }

  record({ sequence, floor, timestamp }: Command, version: Timestamp): void {
    this.lastTs = timestamp;
    if (floor > this.floor) this.floor = floor;
    if (sequence > this.highest) this.highest = sequence;
    this.#records.push(sequence, version);
    if (this.#records.length >= this.#pruneAt) this.#prune();
  }

  write(writer: ByteWriter): void {
    this.#prune();
    writer.varint(this.id);
    writer.varint(this.lastTs);
    writer.varint(this.floor);
    writer.varint(this.highest);
    writer.varint(this.recordCount);
    for (const number of this.#records) writer.varint(number);
  }

  static read(reader: ByteReader): SessionState {
    const session = new SessionState(reader.varint(), reader.varint());
    session.floor = reader.varint();
    session.highest = reader.varint();
    for (let left = 2 * reader.varint(); left > 0; left--) session.#records.push(reader.varint());
    return session;
  }

  /** Drops the records below the floor. The cost is amortized over the records added meanwhile. */
  #prune(): void {
    const kept: number[] = [];
    for (let at = 0; at < this.#records.length; at += 2) {
      if (this.#records[at]! < this.floor) continue;
      kept.push(this.#records[at]!, this.#records[at + 1]!);
    }
    this.#records = kept;
    this.#pruneAt = 2 * Math.max(PRUNE_RECORDS, kept.length);
  }
}

/**
 * The sessions of all clients, by which a leader recognizes the retry of a write that was already
 * executed. `StoreMachine` builds the table from the commands of the Raft log. Nodes that have
 * applied the same commands have the same table, because it takes the time from the commands and
 * never from a clock.
 *
 *   table   = 1 lastTs count session* [ id owner ]*
 *   session = id lastTs floor highest count [ sequence version ]*
 *
 * All fields but the format are varints. Releases that know no owners stop reading before them.
 * Format: docs/formats/sessions.md.
 */
export class SessionTable {
  #sessions = new Map<number, SessionState>();
  #lastTs: Timestamp = 0;

  /** The timestamp of the newest applied command. */
  get lastTs(): Timestamp {
    return this.#lastTs;
  }

  get count(): number {
    return this.#sessions.size;
  }

  get(id: number): SessionState | undefined {
    return this.#sessions.get(id);
  }

  /** Records a command that took effect, unless the table already has it. */
  apply(command: Command): void {
    const { timestamp, session: id, sequence, batch } = command;
    if (timestamp <= this.#lastTs) return;
    this.#lastTs = timestamp;
    if (id === 0) return;
    if (sequence === 0) {
      // A command that opens a session carries the owner in `session`, or else its own timestamp.
      this.#open(timestamp, id === timestamp ? undefined : id);
      return;
    }
    const session = this.#sessions.get(id);
    if (session === undefined) return; // it was dropped while the command was in flight
    if (batch.length > 0) session.record(command, timestamp);
    else if (session.find(sequence) === undefined) session.record(command, NO_EFFECT);
  }

  encode(): Uint8Array {
    const writer = new ByteWriter({ initialBytes: 4096 });
    writer.u8(FORMAT);
    writer.varint(this.#lastTs);
    writer.varint(this.#sessions.size);
    for (const session of this.#sessions.values()) session.write(writer);
    for (const { id, owner, isOfRuledJwt } of this.#sessions.values()) {
      if (owner === undefined) continue;
      writer.varint(id);
      writer.varint(storedOwner(owner, isOfRuledJwt));
    }
    return writer.toBytes();
  }

  /** Replaces the table's content. @throws {KvsError} `CODEC_…` for malformed bytes. */
  restore(bytes: Uint8Array): void {
    const reader = new ByteReader(bytes);
    const format = reader.u8();
    assert(format === FORMAT, "sessions are in a format that this program knows");
    const lastTs = reader.varint();
    const sessions = new Map<number, SessionState>();
    for (let left = reader.varint(); left > 0; left--) {
      const session = SessionState.read(reader);
      sessions.set(session.id, session);
    }
    while (reader.remaining > 0) {
      const session = sessions.get(reader.varint());
      assert(session !== undefined, "an owner has a session");
      session.setOwner(reader.varint());
    }
    this.#lastTs = lastTs;
    this.#sessions = sessions;
  }

  #open(timestamp: Timestamp, owner: number | undefined): void {
    for (const session of this.#sessions.values()) {
      if (session.isExpiredAt(timestamp)) this.#remove(session);
    }
    if (this.#sessions.size >= SESSIONS_MAX) this.#remove(this.#sessionToEvict());
    const session = new SessionState(timestamp, timestamp);
    if (owner !== undefined) session.setOwner(owner);
    this.#sessions.set(timestamp, session);
  }

  /**
   * Chooses the session to evict: the longest idle one of the owner that has the most sessions. So an account that
   * opens thousands of sessions evicts only its own. Anybody may sign up many times, so all ruled JWTs count as one
   * owner, and among them the subject with the most sessions loses one.
   */
  #sessionToEvict(): SessionState {
    const ofOwner = largestGroup(
      this.#sessions.values(),
      (each) => each.isOfRuledJwt || each.owner,
    );
    const ofSubject = largestGroup(ofOwner, (each) => each.owner);
    return ofSubject.reduce((idlest, each) => (each.lastTs < idlest.lastTs ? each : idlest));
  }

  #remove(session: SessionState): void {
    session.isRemoved = true;
    this.#sessions.delete(session.id);
  }
}

/**
 * Encodes an owner for the log and the table. The owner of a ruled JWT is mirrored into the numbers
 * above `OWNER_MAX`, because adding `OWNER_MAX` could leave the safe integers.
 */
export function storedOwner(owner: number, isOfRuledJwt: boolean): number {
  return isOfRuledJwt ? 2 * OWNER_MAX - owner : owner;
}

/** Returns the largest group, or the first one in a tie. Every release must choose alike. */
function largestGroup(
  sessions: Iterable<SessionState>,
  keyOf: (session: SessionState) => unknown,
): SessionState[] {
  const groups = [...Map.groupBy(sessions, keyOf).values()];
  return groups.reduce((most, each) => (each.length > most.length ? each : most));
}

const CHECKSUM_BYTES = 4;

/**
 * The file `sessions` of a data directory: a CRC-32, followed by the session table as it was after some command. The
 * Raft log is truncated only up to that command, so after a start the rest of the log brings the table up to date.
 */
export class SessionFile {
  readonly #environment: Environment;
  readonly #directory: string;

  constructor(environment: Environment, directory: string) {
    this.#environment = environment;
    this.#directory = directory;
  }

  /** Saves a table durably. After a failure the file is unchanged. */
  async save(table: Uint8Array): Promise<void> {
    const writer = new ByteWriter({ initialBytes: CHECKSUM_BYTES + table.length });
    writer.u32(crc32(table));
    writer.bytes(table);
    await replaceFile(this.#environment, this.#directory, this.#path, writer.view());
  }

  /** Removes the file. The caller syncs the directory. */
  async remove(): Promise<void> {
    if (await this.exists()) await this.#environment.disk.unlink(this.#path);
  }

  /** If the file does not exist, the log has never been truncated. */
  async exists(): Promise<boolean> {
    return (await this.#environment.disk.stat(this.#path)) !== undefined;
  }

  /** @throws {KvsError} `SERVER_DAMAGED_NODE`; errors of the disk. */
  async load(table: SessionTable): Promise<void> {
    const bytes = await readFile(this.#environment.disk, this.#path);
    if (bytes === undefined) return;
    if (bytes.length <= CHECKSUM_BYTES) throw this.#damagedError();
    const content = bytes.subarray(CHECKSUM_BYTES);
    if (new ByteReader(bytes).u32() !== crc32(content)) throw this.#damagedError();
    table.restore(content);
  }

  get #path(): string {
    return `${this.#directory}/sessions`;
  }

  #damagedError(): Error {
    const message =
      `${this.#path} is damaged, so the node cannot tell which writes were applied; ` +
      "remove the node's data, and rejoin it to the cluster";
    return serverError("SERVER_DAMAGED_NODE", message, { details: { path: this.#path } });
  }
}

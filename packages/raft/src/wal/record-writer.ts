/**
 * Turns what a Ready asks for into records of the shared log, in the order of duty 2, and keeps the
 * group's index.
 *
 * Neighbours of one term and kind share a record, up to a length that is read back at once.
 */
import { ByteWriter } from "@kvs/codec";
import { assert } from "@kvs/env/internal";
import { type Wal } from "@kvs/wal";

import {
  bytesOf,
  countOf,
  type EntryBatch,
  lastIndexOf,
  limitBatch,
  payloadAt,
  type Payloads,
  sliceBatch,
} from "../core/entry.ts";
import { type GroupId } from "../core/ids.ts";
import { type HardState } from "../core/log.ts";
import { type NewBase } from "../core/ready.ts";
import { type LogWrite } from "../store/group-log.ts";
import { type GroupIndex, type Placement } from "./group-index.ts";
import {
  encodeBase,
  encodeCut,
  encodeDropped,
  encodeEntriesIdentity,
  encodeHardState,
  encodePayloadsRecord,
  encodePayloadsRecordHead,
  RECORD_KINDS,
} from "./log-record.ts";

/** Entries of one record, unless a single one is longer: what a reader of one entry has to load. */
const RECORD_ENTRIES_BYTES: number = 256 << 10;
/** A longer entry is lent to the log, which copies it over several turns. Entries never change. */
const LENT_BYTES: number = 1 << 20;
/** The highest id. No log that is padded has such a group. */
const PADDING_GROUP: GroupId = Number.MAX_SAFE_INTEGER;

export class RecordWriter {
  readonly #wal: Wal;
  readonly #writer = new ByteWriter({ initialBytes: 4096 });
  readonly #payloads = new ByteWriter({ initialBytes: 4096 });

  constructor(wal: Wal) {
    this.#wal = wal;
  }

  /** @throws {KvsError} as `Wal.append`; a part may have been written, which does no harm. */
  write(group: GroupId, index: GroupIndex, write: LogWrite): void {
    if (write.hardState !== undefined) this.hardState(group, index, write.hardState);
    if (write.newBase !== undefined) this.base(group, index, write.newBase);
    if (write.cutFrom !== 0) this.#cut(group, index, write.cutFrom);
    this.#entries(group, index, write.entries, false);
    const repairs = (write.repairs ?? []).flatMap((batch) => stillThere(index, batch));
    this.#entries(group, index, repairs, true);
  }

  hardState(group: GroupId, index: GroupIndex, hardState: HardState): void {
    encodeHardState(this.#begin(), group, hardState);
    index.setHardState(hardState, this.#append(RECORD_KINDS.hardState));
  }

  base(group: GroupId, index: GroupIndex, newBase: NewBase): void {
    encodeBase(this.#begin(), group, newBase);
    index.rebase(newBase, this.#append(RECORD_KINDS.base));
  }

  dropped(group: GroupId): void {
    encodeDropped(this.#begin(), group);
    this.#append(RECORD_KINDS.dropped);
  }

  /** Writes about so many bytes that mean nothing: payloads that no identity announces, which every release skips. */
  padding(bytes: number): void {
    const entry = { data: new Uint8Array(bytes), offsets: Uint32Array.of(0, bytes) };
    const batch = { kind: "command", term: 1, firstIndex: 1, ...entry } as const;
    encodePayloadsRecord(this.#begin(), PADDING_GROUP, [batch]);
    this.#append(RECORD_KINDS.payloads);
    this.#writer.reset();
  }

  /** Writes a batch of entries once more: they stand at the end of the log now. */
  move(group: GroupId, index: GroupIndex, placement: Placement, payloads: Payloads): void {
    assert(index.isPlace(placement), "what is moved is where it was found");
    const { kind, term, recordIndex, firstIndex, lastIndex } = placement;
    const record = { kind, term, firstIndex: recordIndex, ...payloads };
    this.#record(group, index, [sliceBatch(record, firstIndex, lastIndex + 1)], true);
  }

  #cut(group: GroupId, index: GroupIndex, from: number): void {
    encodeCut(this.#begin(), group, from);
    this.#append(RECORD_KINDS.cut);
    index.cut(from);
  }

  #entries(
    group: GroupId,
    index: GroupIndex,
    batches: readonly EntryBatch[],
    isReplacement: boolean,
  ): void {
    let joined: EntryBatch[] = [];
    let bytes = 0;
    const flush = (): void => {
      if (joined.length > 0) this.#record(group, index, joined, isReplacement);
      joined = [];
      bytes = 0;
    };
    for (const part of parts(batches)) {
      if (!continues(joined.at(-1), part) || bytes + bytesOf(part) > RECORD_ENTRIES_BYTES) flush();
      joined.push(part);
      bytes += bytesOf(part);
    }
    flush();
  }

  #record(
    group: GroupId,
    index: GroupIndex,
    batches: readonly EntryBatch[],
    isReplacement: boolean,
  ): void {
    const first = batches[0]!;
    const last = lastIndexOf(batches.at(-1)!);
    const count = last - first.firstIndex + 1;
    // Members must be known even where payloads are lost; an empty entry has none.
    const isInline = first.kind !== "command";
    const payloads = this.#payloads;
    payloads.reset(); // the one before may have failed
    const lent = isInline ? undefined : this.#encodePayloads(group, batches);
    const payloadsBytes = payloads.position + (lent?.length ?? 0);
    encodeEntriesIdentity(this.#begin(), group, first, { count, isReplacement, payloadsBytes });
    const position = this.#append(RECORD_KINDS.entries);
    if (lent !== undefined) this.#wal.appendLent(RECORD_KINDS.payloads, payloads.view(), lent);
    else if (!isInline) this.#wal.append(RECORD_KINDS.payloads, payloads.buffer, payloadsBytes);
    payloads.reset(); // a long one is not kept until the next
    const payloadsStart = this.#wal.lastStart;
    const { kind, term, firstIndex } = first;
    const placement = {
      kind,
      term,
      firstIndex,
      lastIndex: last,
      recordIndex: firstIndex,
      position,
      payloadsStart,
      payloadsBytes,
      inline: isInline ? { data: first.data, offsets: first.offsets } : undefined,
      isDamaged: false,
    };
    assert(
      isReplacement || firstIndex === index.lastIndex + 1,
      "entries are written without a gap",
    );
    if (isReplacement) index.replace(placement);
    else index.append(placement);
  }

  /** Encodes a `payloads` record. Of a single long entry it encodes the head, and returns the rest. */
  #encodePayloads(group: GroupId, batches: readonly EntryBatch[]): Uint8Array | undefined {
    const first = batches[0]!;
    if (batches.length > 1 || countOf(first) > 1 || bytesOf(first) <= LENT_BYTES) {
      encodePayloadsRecord(this.#payloads, group, batches);
      return undefined;
    }
    encodePayloadsRecordHead(this.#payloads, group, first);
    return payloadAt(first, first.firstIndex);
  }

  #begin(): ByteWriter {
    this.#writer.reset();
    return this.#writer;
  }

  /** Returns where the record begins. */
  #append(kind: number): number {
    this.#wal.append(kind, this.#writer.buffer, this.#writer.position);
    return this.#wal.lastStart;
  }
}

/** The same entries in batches of a bounded weight; entries that stand in their identity alone. */
function* parts(batches: readonly EntryBatch[]): Generator<EntryBatch> {
  for (const batch of batches) {
    const end = lastIndexOf(batch) + 1;
    for (let rest: EntryBatch | undefined = batch; rest !== undefined;) {
      const part: EntryBatch =
        batch.kind === "command"
          ? limitBatch(rest, RECORD_ENTRIES_BYTES)
          : sliceBatch(rest, rest.firstIndex, rest.firstIndex + 1);
      yield part;
      const next: number = part.firstIndex + countOf(part);
      rest = next < end ? sliceBatch(batch, next, end) : undefined;
    }
  }
}

function continues(last: EntryBatch | undefined, next: EntryBatch): boolean {
  if (last === undefined) return true;
  const isSame = last.kind === "command" && next.kind === "command" && last.term === next.term;
  return isSame && lastIndexOf(last) + 1 === next.firstIndex;
}

/** The entries of a repair that were not cut off or dropped since they were asked for. */
function stillThere(index: GroupIndex, batch: EntryBatch): EntryBatch[] {
  const found: EntryBatch[] = [];
  const last = lastIndexOf(batch);
  let at = index.find(Math.max(batch.firstIndex, index.base.index + 1));
  for (; at !== undefined && at.firstIndex <= last; at = index.after(at)) {
    if (at.term !== batch.term) continue;
    const from = Math.max(at.firstIndex, batch.firstIndex);
    const to = Math.min(at.lastIndex, last);
    if (from <= to) found.push(sliceBatch(batch, from, to + 1));
  }
  return found;
}

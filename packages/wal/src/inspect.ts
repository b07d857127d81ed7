import { hexdump } from "@kvs/codec/internal";
import { type DataKeys, type Environment, isKvsError } from "@kvs/env/internal";
import { sealKeyId } from "./fragment-seal.ts";
import { type Fragment, LogCursor, type Rejection, payloadOf } from "./log-cursor.ts";
import { isCompressed } from "./record-compression.ts";
import {
  FIRST_FRAGMENT,
  IN_BLOCK,
  LAST_FRAGMENT,
  SEALED_FRAGMENT,
  sealBytesOf,
} from "./record-format.ts";
import { RecordOpener } from "./record-opener.ts";
import { BlockCollector, type WholeBlock, contentsOf, isInBlock } from "./block-seal.ts";
import { SEGMENT_HEADER_BYTES } from "./segment-format.ts";
import { SegmentSet } from "./segment-set.ts";
import { RECORD_BYTES_MAX } from "./wal-options.ts";

/** The bytes that are shown of each payload: a few lines. */
const PAYLOAD_BYTES_SHOWN = 64;

export interface DumpOptions {
  /** Returns the name to show for a record's kind, instead of its number. */
  readonly kindName?: (kind: number) => string;
  /** The keys to decrypt encrypted records, so that their contents can be shown. */
  readonly keys?: DataKeys;
}

/**
 * Yields a human-readable dump of a log, line by line. It changes nothing. The log must not be open
 * for writing.
 *
 *     log/00000000000000000000.wal  base 0  67108864 bytes
 *     64  kind 1  whole  epoch 2  5 bytes  → 101  durable before: 64
 *       00000000  68 65 6c 6c 6f                                   |hello|
 *     101  end of the log (zeros)
 *
 * The records of an encrypted block are shown once the whole block has been read. A log that
 * begins inside a block shows that block's records without their contents.
 *
 * The last line says where reading ended and why. `zeros` means a clean end. Otherwise, use
 * `checkWal` to distinguish damage (`WAL_DAMAGED`) from a torn tail.
 */
export async function* dumpWal(
  environment: Environment,
  path: string,
  options: DumpOptions = {},
): AsyncGenerator<string, void, void> {
  const segments = await SegmentSet.open(environment, path, true);
  if (segments === undefined) {
    yield `${path} does not contain a log`;
    return;
  }
  try {
    const opener = new RecordOpener({
      source: segments,
      compressors: environment.compressors,
      keys: options.keys,
      maxRecordBytes: RECORD_BYTES_MAX,
    });
    yield* dumpSegments(segments, opener, options);
  } finally {
    await segments.close();
  }
}

async function* dumpSegments(
  segments: SegmentSet,
  opener: RecordOpener,
  options: DumpOptions,
): AsyncGenerator<string, void, void> {
  const from = segments.headBase + SEGMENT_HEADER_BYTES;
  const cursor = new LogCursor({ source: segments, from, mayBeginInside: true });
  const blocks = new BlockContents(opener, options.keys !== undefined);
  let base = -1;
  for (;;) {
    const step = cursor.step() ?? (await cursor.next());
    if (step.type === "rejection") {
      for (const shown of blocks.rest()) yield describeFragment(shown, opener, options);
      yield describeEnd(step);
      return;
    }
    const next = segments.geometry.baseOf(step.start);
    if (next !== base) yield describeSegment(segments, next);
    base = next;
    for (const shown of blocks.take(step)) yield describeFragment(shown, opener, options);
  }
}

function describeSegment(segments: SegmentSet, base: number): string {
  return `${segments.pathOf(base)}  base ${base}  ${segments.geometry.bytesAt(base)} bytes`;
}

function describeFragment(
  { fragment, opened }: ShownFragment,
  opener: RecordOpener,
  options: DumpOptions,
): string {
  const { start, lsn, kind, epoch, flags, syncedDistance } = fragment;
  const part = partName(flags);
  const name = options.kindName?.(kind) ?? `kind ${kind}`;
  const line =
    `${start}  ${name}  ${part}  epoch ${epoch}  ${packingName(fragment)}` +
    `${fragment.to - fragment.from - sealBytesOf(flags)} bytes  → ${lsn}  ` +
    `durable before: ${start - syncedDistance}`;
  const payload = opened === undefined ? openedPayload(fragment, opener, options) : opened.content;
  if (typeof payload === "string") return `${line}\n  ${payload}`;
  if (payload === undefined) return line;
  const dump = hexdump(payload, { maxBytes: PAYLOAD_BYTES_SHOWN });
  return dump === "" ? line : `${line}\n${dump.replaceAll(/^/gm, "  ")}`;
}

/** How a fragment is stored, if not as it was appended. */
function packingName(fragment: Fragment): string {
  const { flags } = fragment;
  const payload = payloadOf(fragment);
  const sealed = (flags & SEALED_FRAGMENT) === 0 ? "" : `sealed with key ${sealKeyId(payload)}  `;
  return isCompressed(flags) ? `${sealed}compressed  ` : sealed;
}

/** What can be shown of a payload: nothing of a sealed one without keys, or why it cannot be opened. */
function openedPayload(
  fragment: Fragment,
  opener: RecordOpener,
  { keys }: DumpOptions,
): Uint8Array | string | undefined {
  const { flags, start } = fragment;
  const payload = payloadOf(fragment);
  if ((flags & SEALED_FRAGMENT) !== 0 && keys === undefined) return undefined;
  return orCode(() => {
    const content = opener.open(fragment, start, payload);
    return partName(flags) === "whole" ? opener.restore(flags, start, content) : content;
  });
}

function partName(flags: number): string {
  const isFirst = (flags & FIRST_FRAGMENT) !== 0;
  const isLast = (flags & LAST_FRAGMENT) !== 0;
  if (isFirst) return isLast ? "whole" : "first";
  return isLast ? "last" : "middle";
}

function describeEnd({ position, reason, expected, found }: Rejection): string {
  const detail = expected === undefined ? "" : `: expected ${expected}, found ${found}`;
  return `${position}  end of the log (${reason}${detail})`;
}

/** A fragment, and what is in it where that takes more than the fragment to tell. */
interface ShownFragment {
  readonly fragment: Fragment;
  /** Of one in a block: its content, why there is none, or `undefined` if that cannot be said. */
  readonly opened: { readonly content: Uint8Array | string | undefined } | undefined;
}

/** Holds the fragments of a block back until all of them can be opened: to show them to people. */
class BlockContents {
  readonly #opener: RecordOpener;
  readonly #hasKeys: boolean;
  readonly #block: BlockCollector = new BlockCollector();
  #waiting: Fragment[] = [];

  constructor(opener: RecordOpener, hasKeys: boolean) {
    this.#opener = opener;
    this.#hasKeys = hasKeys;
  }

  /** @returns Fragments that can be shown now, in order. */
  take(fragment: Fragment): readonly ShownFragment[] {
    const { flags } = fragment;
    if (!isInBlock(flags)) return [{ fragment, opened: undefined }];
    const isHeadless = (flags & IN_BLOCK) !== 0 && !this.#block.isOpen;
    if (!this.#hasKeys || isHeadless) return [closed(fragment)];
    const bytes = payloadOf(fragment).slice();
    this.#waiting.push({ ...fragment, bytes, from: 0, to: bytes.length });
    const block = this.#block.add(fragment);
    if (block === undefined) return [];
    const contents = this.#contents(block);
    const shown = this.#waiting.map((waiting, at) => {
      const content = typeof contents === "string" ? contents : contents[at];
      return { fragment: waiting, opened: { content } };
    });
    this.#waiting = [];
    return shown;
  }

  /** What waits for the end of a block that will not be read. */
  rest(): readonly ShownFragment[] {
    return this.#waiting.map(closed);
  }

  #contents(block: WholeBlock): readonly (Uint8Array | string)[] | string {
    const found = orCode(() => {
      this.#opener.openBlock(block);
      return block;
    });
    if (typeof found === "string") return found;
    return [...contentsOf(block)].map(({ header, content }) =>
      orCode(() => this.#opener.restore(header.flags, header.start, content)),
    );
  }
}

function closed(fragment: Fragment): ShownFragment {
  return { fragment, opened: { content: undefined } };
}

/** What `body` returns, or the code of what it throws. */
function orCode<T>(body: () => T): T | string {
  try {
    return body();
  } catch (error) {
    if (isKvsError(error)) return error.code;
    throw error;
  }
}

import { type PageView } from "@kvs/pager";
import { NEWEST_VERSION, type Probe } from "./probe.ts";
import {
  COUNT_OFFSET,
  HEAD_BYTES,
  INFO_LENGTH_MASK,
  INFO_VERSION,
  INTERIOR_REST_OFFSET,
  LEAF_REST_OFFSET,
  PREFIX_LENGTH_OFFSET,
  entriesOffset,
  versionHigh,
  versionLow,
} from "./tree-page.ts";

const NEWEST_HIGH: number = Math.floor(NEWEST_VERSION / 0x1_0000_0000);
const NEWEST_LOW: number = NEWEST_VERSION >>> 0;

/** Words of a page in `u32`: level and count share one, prefix length and heap start the next. */
const COUNT_WORD: number = COUNT_OFFSET >>> 2;
const PREFIX_LENGTH_WORD: number = PREFIX_LENGTH_OFFSET >>> 2;

/**
 * Binary search inside one page. Hot: it runs once a level for every operation, over integers and
 * bytes alone, and without the asserts that the rest of the package has. The first loop of each
 * search looks at heads alone; few entries have the probe's head, mostly one or none, and only these
 * are compared byte by byte. Fields are read as 32-bit words: each kind of array that a function
 * looks into costs it a dozen instructions.
 *
 * The prefix is not compared: a probe that reached this page through its ancestors has it
 * (invariant 2 of tree-page.ts).
 */

/** The first slot of a leaf whose entry is not before the probe; the count if there is none. */
export function lowerBound(page: PageView, probe: Probe): number {
  const { u32 } = page;
  const words = page.base >>> 2;
  const prefix = u32[words + PREFIX_LENGTH_WORD]! & 0xffff;
  const entries = words + (entriesOffset(prefix) >>> 2);
  const count = u32[words + COUNT_WORD]! >>> 16;
  const head = probe.headFrom(prefix);
  let low = 0;
  let high = count;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (u32[entries + 2 * middle]! < head) low = middle + 1;
    else high = middle;
  }
  if (low === count || u32[entries + 2 * low] !== head) return low;
  return lowerBoundAmong(page, probe, low, endOfHead(page, low));
}

/**
 * The slot of the first row of a leaf that is not before the probe, if it has the probe's key; else
 * the complement (`~`) of that slot.
 */
export function findRow(page: PageView, probe: Probe): number {
  const { u32 } = page;
  const words = page.base >>> 2;
  probe.touched = touchAhead(u32, words);
  const prefix = u32[words + PREFIX_LENGTH_WORD]! & 0xffff;
  const entries = words + (entriesOffset(prefix) >>> 2);
  const count = u32[words + COUNT_WORD]! >>> 16;
  const head = probe.headFrom(prefix);
  let low = 0;
  let high = count;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (u32[entries + 2 * middle]! < head) low = middle + 1;
    else high = middle;
  }
  if (low === count || u32[entries + 2 * low] !== head) return ~low;
  const word = entries + 2 * low;
  const cell = page.base + (u32[word + 1]! & 0xffff);
  const order = compareRest(page, u32[word + 1]! >>> 16, cell + LEAF_REST_OFFSET, probe);
  if (order > 0) return ~low;
  if (order === 0 && compareVersion(page.u8, cell, probe) >= 0) return low;
  const slot = lowerBoundAmong(page, probe, low + 1, endOfHead(page, low));
  return slot < count && hasKey(page, slot, probe, false) ? slot : ~slot;
}

/**
 * Reads a word of each of the cache lines where most entries of a leaf are, before anybody knows
 * which will be looked at: they arrive together instead of one after the other. With 200,000 rows of
 * 100 bytes that is 2.1 instead of 1.7 million look-ups a second.
 *
 * @returns A bit that depends on all of them, for the caller to keep: else the reads are left out.
 */
function touchAhead(u32: Uint32Array, words: number): number {
  return (u32[words + 34]! ^ u32[words + 50]! ^ u32[words + 66]!) & 1;
}

/** As `touchAhead`, with the lines that a change needs too. Call it before anything else of the leaf is looked at. */
export function touchLeaf({ u32, base }: PageView, probe: Probe): void {
  const words = base >>> 2;
  probe.touched = touchAhead(u32, words) ^ ((u32[words]! ^ u32[words + 82]!) & 1);
}

/** The lower bound among entries [low, high) of a leaf, which have the probe's head. */
// oxlint-disable-next-line eslint/max-params -- an object for them would cost as much as the search
function lowerBoundAmong(page: PageView, probe: Probe, from: number, to: number): number {
  const entries = entriesWord(page);
  let low = from;
  let high = to;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compareLeafTail(page, entries + 2 * middle, probe) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

/**
 * The slot of the last separator of an interior page that is not behind the probe, -1 if all are:
 * the child to descend to.
 */
export function findChild(page: PageView, probe: Probe): number {
  const { u32 } = page;
  const words = page.base >>> 2;
  const prefix = u32[words + PREFIX_LENGTH_WORD]! & 0xffff;
  const entries = words + (entriesOffset(prefix) >>> 2);
  const count = u32[words + COUNT_WORD]! >>> 16;
  const head = probe.headFrom(prefix);
  let low = 0;
  let high = count;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (u32[entries + 2 * middle]! < head) low = middle + 1;
    else high = middle;
  }
  if (low === count || u32[entries + 2 * low] !== head) return low - 1;
  high = endOfHead(page, low);
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compareInteriorTail(page, entries + 2 * middle, probe) > 0) high = middle;
    else low = middle + 1;
  }
  return low - 1;
}

/** As {@link findChild}, but only separators strictly before the probe count: for going left. */
export function findChildBefore(page: PageView, probe: Probe): number {
  const slot = findChild(page, probe);
  if (slot < 0) return slot;
  const word = entriesWord(page) + 2 * slot;
  const head = probe.headFrom(page.u32[(page.base >>> 2) + PREFIX_LENGTH_WORD]! & 0xffff);
  const isEqual = page.u32[word] === head && compareInteriorTail(page, word, probe) === 0;
  return isEqual ? slot - 1 : slot;
}

/** Index into `u32` of the first entry. */
function entriesWord(page: PageView): number {
  const words = page.base >>> 2;
  return words + (entriesOffset(page.u32[words + PREFIX_LENGTH_WORD]! & 0xffff) >>> 2);
}

/**
 * Whether the leaf entry at `slot` has the probe's key; its version does not matter.
 *
 * @param isForeign Whether the probe may lack the page's prefix, because it did not reach the page
 *   through its ancestors.
 */
export function hasKey(page: PageView, slot: number, probe: Probe, isForeign: boolean): boolean {
  const { u8, u16, u32, base } = page;
  const prefix = u16[(base + PREFIX_LENGTH_OFFSET) >>> 1]!;
  const word = ((base + entriesOffset(prefix)) >>> 2) + 2 * slot;
  const length = u16[2 * word + 3]! & INFO_LENGTH_MASK;
  if (prefix + length !== probe.length || u32[word] !== probe.headFrom(prefix)) return false;
  if (isForeign && !hasPrefix(page, prefix, probe)) return false;
  const rest = base + u16[2 * word + 2]! + LEAF_REST_OFFSET - HEAD_BYTES;
  const { bytes } = probe;
  for (let at = HEAD_BYTES; at < length; at++) {
    if (u8[rest + at] !== bytes[prefix + at]) return false;
  }
  return true;
}

function hasPrefix(page: PageView, prefix: number, probe: Probe): boolean {
  const start = page.base + entriesOffset(0);
  for (let at = 0; at < prefix; at++) {
    if (page.u8[start + at] !== probe.bytes[at]) return false;
  }
  return true;
}

/** Sign of entry minus probe, for a leaf entry whose head equals the probe's. */
function compareLeafTail(page: PageView, word: number, probe: Probe): number {
  const place = page.u32[word + 1]!;
  const cell = page.base + (place & 0xffff);
  const order = compareRest(page, place >>> 16, cell + LEAF_REST_OFFSET, probe);
  return order !== 0 ? order : compareVersion(page.u8, cell, probe);
}

/** Sign of separator minus probe, for an interior entry whose head equals the probe's. */
function compareInteriorTail(page: PageView, word: number, probe: Probe): number {
  const place = page.u32[word + 1]!;
  const info = place >>> 16;
  const rest = page.base + (place & 0xffff) + INTERIOR_REST_OFFSET;
  const order = compareRest(page, info, rest, probe);
  if (order !== 0) return order;
  if ((info & INFO_VERSION) === 0) return compareToNewest(probe);
  const length = info & INFO_LENGTH_MASK;
  return compareVersion(page.u8, rest + (length > HEAD_BYTES ? length - HEAD_BYTES : 0), probe);
}

/** Sign of the place of the version at this index minus that of the probe's: newer is before. */
function compareVersion(u8: Uint8Array, at: number, probe: Probe): number {
  const high = probe.versionHigh - versionHigh(u8, at);
  return high !== 0 ? high : probe.versionLow - versionLow(u8, at);
}

/** A separator without version stands where a row of the newest possible version would. */
function compareToNewest(probe: Probe): number {
  const isNewest = probe.versionHigh === NEWEST_HIGH && probe.versionLow === NEWEST_LOW;
  return isNewest ? 0 : -1;
}

/**
 * Sign of the entry's key minus the probe's, by the bytes behind the head, then by length.
 *
 * @param rest Where the key bytes of the entry's cell begin.
 */
// oxlint-disable-next-line eslint/max-params -- an object for them would cost as much as the loop
function compareRest(page: PageView, info: number, rest: number, probe: Probe): number {
  const { u8, u32 } = page;
  const prefix = u32[(page.base >>> 2) + PREFIX_LENGTH_WORD]! & 0xffff;
  const length = info & INFO_LENGTH_MASK;
  const sought = probe.length - prefix;
  const common = length < sought ? length : sought;
  const { bytes } = probe;
  const shift = rest - HEAD_BYTES;
  for (let at = HEAD_BYTES; at < common; at++) {
    const order = u8[shift + at]! - bytes[prefix + at]!;
    if (order !== 0) return order;
  }
  return length - sought;
}

/** The slot behind the last one whose head is that of the entry at `first`, the first with it. */
function endOfHead(page: PageView, first: number): number {
  const { u32 } = page;
  const count = u32[(page.base >>> 2) + COUNT_WORD]! >>> 16;
  const entries = entriesWord(page);
  const head = u32[entries + 2 * first]!;
  let end = first + 1;
  if (end === count || u32[entries + 2 * end] !== head) return end;
  if (u32[entries + 2 * (count - 1)] === head) return count;
  let high = count - 1;
  while (end < high) {
    const middle = (end + high) >>> 1;
    if (u32[entries + 2 * middle] === head) end = middle + 1;
    else high = middle;
  }
  return end;
}

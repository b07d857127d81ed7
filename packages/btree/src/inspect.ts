import { type PageView, pageIdOf } from "@kvs/pager/internal";
import { readOverflow } from "./overflow-value.ts";
import { checkPage, positionAt } from "./page-check.ts";
import { isSharedPage } from "./shared-pages.ts";
import {
  INFO_OVERFLOW,
  INFO_TOMBSTONE,
  INFO_VERSION,
  PREFIX_OFFSET,
  cellValueAt,
  cellValueLength,
  childAt,
  entryCount,
  entryInfo,
  freeBytes,
  garbageBytes,
  nextPage,
  pageLevel,
  prefixLength,
  treeIdOf,
} from "./tree-page.ts";

/** Characters of a key or value that are shown. */
const SHOWN_MAX = 48;

/**
 * Returns a human-readable description of a leaf or interior page, with one line for the page and
 * one for each entry.
 *
 * @param page A page of either type. A damaged page is accepted, and described as damaged.
 */
export function describePage(page: PageView): string {
  const faults = checkPage(page);
  if (faults.length > 0) {
    return [`page ${pageIdOf(page)}: damaged`, ...faults.map((fault) => `  ${fault}`)].join("\n");
  }
  const lines = [headLine(page)];
  if (pageLevel(page) > 0) lines.push(`  -> page ${childAt(page, -1)}`);
  for (let slot = 0; slot < entryCount(page); slot++) lines.push(`  ${entryLine(page, slot)}`);
  return lines.join("\n");
}

function headLine(page: PageView): string {
  const level = pageLevel(page);
  const kind = level === 0 ? "leaf" : `interior, level ${level}`;
  const prefix = page.u8.subarray(
    page.base + PREFIX_OFFSET,
    page.base + PREFIX_OFFSET + prefixLength(page),
  );
  const parts = [
    isSharedPage(page) ? "shared by long values" : `tree ${treeIdOf(page)}`,
    `${entryCount(page)} entries`,
    `prefix ${bytesText(prefix)}`,
    `${freeBytes(page)} bytes free`,
    `${garbageBytes(page)} of them garbage`,
    nextPage(page) === 0 ? "the last of its level" : `next ${nextPage(page)}`,
  ];
  return `page ${pageIdOf(page)} (${kind}): ${parts.join(", ")}`;
}

function entryLine(page: PageView, slot: number): string {
  const text = positionText(page, slot);
  if (pageLevel(page) > 0) return `${text} -> page ${childAt(page, slot)}`;
  return `${text} = ${valueText(page, slot)}`;
}

function positionText(page: PageView, slot: number): string {
  const { key, version } = positionAt(page, slot);
  const hasVersion = pageLevel(page) === 0 || (entryInfo(page, slot) & INFO_VERSION) !== 0;
  return hasVersion ? `${bytesText(key)} @${version}` : bytesText(key);
}

function valueText(page: PageView, slot: number): string {
  const info = entryInfo(page, slot);
  const from = cellValueAt(page, slot);
  const to = from + cellValueLength(page, slot);
  if ((info & INFO_OVERFLOW) !== 0) {
    const { length, plainLength, runs, listedRuns, tail } = readOverflow(page.u8, from, to);
    const places = runs.map(({ first, count }) => `${first}+${count}`).join(" ");
    const state = (info & INFO_TOMBSTONE) === 0 ? "" : ", being freed";
    const list = listedRuns === 0 ? "" : `, which list the value's ${listedRuns} extents`;
    const value = plainLength === 0 ? "" : ` (${plainLength} uncompressed)`;
    const parts = runs.length === 0 ? [] : [`pages ${places}`];
    if (tail !== undefined) parts.push(`the cell (${tail.inline.length} bytes)`);
    if (tail !== undefined && tail.page !== 0)
      parts.push(`piece ${tail.pieceId} of page ${tail.page}`);
    return `${length} bytes${value} in ${parts.join(", ")}${list}${state}`;
  }
  if ((info & INFO_TOMBSTONE) !== 0) return "deleted";
  return bytesText(page.u8.subarray(from, to));
}

/** Printable ASCII in quotes, anything else in hexadecimal; cut where it is long. */
function bytesText(bytes: Uint8Array): string {
  const isText = bytes.every((byte) => byte >= 0x20 && byte < 0x7f && byte !== 0x22);
  let text = "";
  for (const byte of bytes.subarray(0, SHOWN_MAX)) {
    text += isText ? String.fromCharCode(byte) : byte.toString(16).padStart(2, "0");
  }
  const rest = bytes.length > SHOWN_MAX ? `… (${bytes.length} bytes)` : "";
  return isText ? `"${text}"${rest}` : `0x${text}${rest}`;
}

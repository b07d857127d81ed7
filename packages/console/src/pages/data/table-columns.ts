/** What the cells of the table say, and how its columns share the width. */
import {
  type BsonType,
  type DocumentValue,
  bsonTypeOf,
  entriesOf,
  isDate,
  isDocument,
  memberOf,
  toPlain,
} from "@kvs/codec/internal";
import { NUMBER_TYPES } from "../../values/numbers.ts";
import { printBare } from "../../values/print-value.ts";
import { foldedVector, isVector } from "../../values/vectors.ts";
import { type Row } from "./document-window.ts";

/** The tree shows the other fields. */
export const COLUMNS_MAX = 60;
export const CELL_CHARACTERS = 120;
/** The padding of a cell, as in data.css, and two pixels for rounding. */
const PADDING_PX = 16;
/** Headings are bold, and so this much wider than other text. */
const BOLD_FACTOR = 1.1;
/** The widths between which a column of texts shrinks and grows. */
const TEXT_PX = { least: 68, scrolling: 150, most: 420 };
const GENERATED_ID = /^(?:[\da-f]{24}|[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12})$/i;
/** A generated id begins with a time, so only its end tells it from its neighbours. */
const ID_END_CHARACTERS = 6;

export interface TableColumn {
  /** The type of its first value that is not null. */
  readonly type: BsonType;
  readonly leastPx: number;
  /** In a column that is narrower than this, cells have their short text. */
  readonly wantedPx: number;
  /** Whether a width between the two shows more than the least one. That holds for texts, but not for dates. */
  readonly isElastic: boolean;
}

type Measure = (text: string) => number;

/**
 * Adds the fields that have no column yet. The others keep their place and their width, so that scrolling moves nothing sideways.
 * Only a column of numbers grows, because a number that is cut off reads as another number.
 *
 * @param measure Gives the width of a text in pixels.
 */
export function addColumns(
  columns: Map<string, TableColumn>,
  rows: readonly Row[],
  measure: Measure,
): void {
  const names = new Set(rows.flatMap(({ value }) => entriesOf(value).map(([name]) => name)));
  for (const name of names) {
    const old = columns.get(name);
    if (old === undefined ? columns.size >= COLUMNS_MAX : !NUMBER_TYPES.has(old.type)) continue;
    const column = columnOf(name, rows, measure);
    if (column.leastPx > (old?.leastPx ?? 0)) columns.set(name, column);
  }
}

function columnOf(name: string, rows: readonly Row[], measure: Measure): TableColumn {
  const values = rows.map(({ value }) => memberOf(value, name) ?? null);
  const first = values.find((value) => value !== null) ?? null;
  const type = bsonTypeOf(first);
  const headingPx = Math.min(
    BOLD_FACTOR * measure(name.slice(0, CELL_CHARACTERS)),
    TEXT_PX.scrolling,
  );
  const widthOf = (isShort: boolean): number => {
    const texts = new Set(rows.map((row) => cellText(row, name, isShort)));
    const widest = Math.max(headingPx, ...Array.from(texts, (text) => measure(text)));
    return Math.min(Math.ceil(widest) + PADDING_PX, TEXT_PX.most);
  };
  const wantedPx = widthOf(false);
  if (type === "date" || coordinatesOf(first) !== undefined)
    return { type, wantedPx, leastPx: widthOf(true), isElastic: false };
  const isWhole =
    NUMBER_TYPES.has(type) || isVector(first) || cellText(rows[0]!, name).startsWith("…");
  const shrunkPx = Math.max(TEXT_PX.least, headingPx + PADDING_PX, wantedPx / 4);
  const leastPx = isWhole ? wantedPx : Math.min(wantedPx, Math.ceil(shrunkPx));
  return { type, wantedPx, leastPx, isElastic: !isWhole };
}

/** The width of each column. They fill the room if their least widths fit. Otherwise the table scrolls, and squeezing would gain nothing. */
export function fitColumns(columns: readonly TableColumn[], roomPx: number): number[] {
  const widths = columns.map(({ leastPx }) => leastPx);
  let sparePx = widths.reduce((rest, width) => rest - width, roomPx);
  if (sparePx < 0)
    return columns.map(({ leastPx, wantedPx, isElastic }) =>
      isElastic ? Math.max(leastPx, Math.min(wantedPx, TEXT_PX.scrolling)) : wantedPx,
    );
  // Each column may take an equal share of what is left. The modest ones come first, and leave more for the others.
  const lacking = columns
    .map(({ leastPx, wantedPx, isElastic }, at) => ({ at, isElastic, lackPx: wantedPx - leastPx }))
    .toSorted((one, other) => one.lackPx - other.lackPx);
  for (const [served, { at, isElastic, lackPx }] of lacking.entries()) {
    const sharePx = Math.floor(sparePx / (lacking.length - served));
    const addedPx = lackPx <= sharePx ? lackPx : isElastic ? sharePx : 0;
    widths[at]! += addedPx;
    sparePx -= addedPx;
  }
  return widths.map((width) => Math.floor((width * roomPx) / (roomPx - sparePx)));
}

/** The colour and the tooltip tell the type, so the text goes without quotes or a constructor. */
export function cellText(row: Row, name: string, isShort = false): string {
  const value = memberOf(row.value, name);
  if (value === undefined) return "";
  if (isDate(value)) return dateText(value, isShort);
  // A row that was shortened may have lost some of the numbers.
  if (isVector(value)) return row.isCut ? "[numbers]" : foldedVector(value)!;
  const place = coordinatesOf(value);
  if (place !== undefined) return place.map((each) => each.toFixed(isShort ? 2 : 5)).join(", ");
  const text = typeof value === "string" ? value || '""' : printBare(value, CELL_CHARACTERS);
  if (GENERATED_ID.test(text)) return `…${text.slice(-ID_END_CHARACTERS)}`;
  return name === "_id" ? text.slice(-CELL_CHARACTERS) : text.slice(0, CELL_CHARACTERS);
}

function dateText(date: Date, isShort: boolean): string {
  const [day, time] = date.toISOString().split("T") as [string, string];
  return isShort || time === "00:00:00.000Z" ? day : `${day} ${time.slice(0, 8)}Z`;
}

/** The coordinates of a GeoJSON point, in their stored order: the longitude comes first. */
function coordinatesOf(value: DocumentValue): number[] | undefined {
  if (!isDocument(value) || memberOf(value, "type") !== "Point") return undefined;
  const list: unknown = toPlain(memberOf(value, "coordinates") ?? null);
  const isPosition = Array.isArray(list) && (list.length === 2 || list.length === 3);
  return isPosition && list.every((each) => typeof each === "number") ? list : undefined;
}

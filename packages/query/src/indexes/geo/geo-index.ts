/**
 * The entries of `2dsphere` and `2d` indexes. They are those of index-rows.ts, where the value of a geo field is an array:
 *
 *   [cell, x, y]   for a point, with its smallest cell
 *   [cell]         for each cell of the covering of any other shape
 *
 * 1. A point's entry has its exact coordinates. So `$near` orders points without reading their documents, and a unique
 *    index tells apart two points in one cell.
 * 2. A document has an entry for each combination of the values of its fields, and none if no geo field has a location.
 * 3. The multikey flag of a geo field says that some document has had several locations there, or one that is no point.
 *    Without it, a query need not read larger cells nor remove duplicates.
 *
 * Format: docs/formats/geo-index.md.
 */
import { type AnyDocument, type DocumentValue } from "@kvs/codec";
import { type Sliced, assert, isKvsError } from "@kvs/env/internal";
import {
  type Grid,
  type Point,
  cellInGrid,
  cellOfPoint,
  coverShapeInSlices,
} from "@kvs/geo/internal";
import type { IndexDefinition } from "@kvs/protocol";
import { parsePath } from "../../language/document-path.ts";
import { showValue } from "../../language/show-value.ts";
import type { StoredIndex } from "../catalog.ts";
import {
  DOCUMENT_ENTRIES_MAX,
  type FoundFlags,
  type KeyedEntry,
  PAUSE,
  refused,
  tooMany,
} from "../index-keys.ts";
import type { Index, IndexBase, IndexField, IndexLayout } from "../index-kind.ts";
import type { FieldValue } from "../index-rows.ts";
import { valuesOfField } from "../ordered/ordered-entries.ts";
import { GeoPlanner } from "./geo-planner.ts";
import { locationsIn, problemInGrid, problemOnSphere, valuesOfPath } from "./locations.ts";

export interface GeoLayout extends IndexLayout {
  /** The places of the geo fields among `fields`. */
  readonly geoFields: readonly number[];
  /** The square of a `2d` index. */
  readonly grid: Grid | undefined;
  /** True for an outdated index: geo-rule.ts. */
  readonly readsPairsFirst: boolean;
}

export function compileGeoIndex(base: IndexBase & Pick<StoredIndex, "readsGeoJsonFirst">): Index {
  const { key } = base.definition;
  const fields = key.map(([text, order]): IndexField => {
    const path = parsePath(text);
    return typeof order === "number" ? { path, order } : { path, order: 1, ignoresCollation: true };
  });
  const layout: GeoLayout = {
    ...base,
    fields,
    isSparse: true,
    geoFields: key.flatMap(([, order], field) => (typeof order === "string" ? [field] : [])),
    grid: key[0]![1] === "2d" ? gridOf(base.definition) : undefined,
    readsPairsFirst: base.readsGeoJsonFirst !== true,
  };
  const spherePaths = key.flatMap(([text, order]) => (order === "2dsphere" ? [text] : []));
  return {
    ...layout,
    members: new Set(fields.map(({ path }) => path.names[0]!)),
    planner: new GeoPlanner(layout),
    shapePaths: layout.readsPairsFirst ? [] : spherePaths,
    entries(members, idKey, flags, keys) {
      const entriesOf = (lists: FieldValues): Iterable<KeyedEntry> => {
        const count = lists?.reduce((product, { length }) => product * length, 1) ?? 0;
        if (count > DOCUMENT_ENTRIES_MAX) throw tooMany(layout, members);
        assert(count <= 1 || flags.arrays !== 0, "several geo entries set a multikey flag");
        const entryAt = (number: number): KeyedEntry =>
          keys.entry(layout, combinationAt(lists!, number), idKey, flags, false);
        return count === 1 ? [entryAt(0)] : numbered(count, entryAt);
      };
      // Points need no pause, and the entry of a single one then needs no promise.
      const work = valuesOfFields(layout, members, flags);
      const first = work.next();
      return first.done === true ? entriesOf(first.value) : afterPauses(work, entriesOf);
    },
  };
}

function* afterPauses(
  work: Sliced<FieldValues>,
  entriesOf: (lists: FieldValues) => Iterable<KeyedEntry>,
): Iterable<KeyedEntry> {
  for (;;) {
    yield PAUSE;
    const step = work.next();
    if (step.done === true) return yield* entriesOf(step.value);
  }
}

/** Entries hold exact coordinates, so the option `bits` has nothing to decide. */
export function gridOf({ min = -180, max = 180 }: IndexDefinition): Grid {
  return { min, max, bits: Infinity };
}

/** The values of each field, or `undefined` if the document has no location. */
type FieldValues = (readonly FieldValue[])[] | undefined;

function* valuesOfFields(
  index: GeoLayout,
  members: AnyDocument,
  flags: FoundFlags,
): Sliced<FieldValues> {
  const cells: DocumentValue[][] = [];
  for (const field of index.geoFields)
    cells.push(yield* cellsOfField(index, field, members, flags));
  if (cells.every(({ length }) => length === 0)) return undefined;
  return index.fields.map((_, field) => {
    const own =
      cells[index.geoFields.indexOf(field)] ?? valuesOfField(index, field, members, flags);
    return own.length === 0 ? [undefined] : own;
  });
}

function* cellsOfField(
  index: GeoLayout,
  field: number,
  members: AnyDocument,
  flags: FoundFlags,
): Sliced<DocumentValue[]> {
  const { grid, readsPairsFirst } = index;
  const { path } = index.fields[field]!;
  const values = valuesOfPath(members, path);
  const refusal = (why: string, mongoCode: number): Error =>
    refused(index, members, `at ${showValue(path.text)}, ${why}`, mongoCode);
  try {
    const problem =
      grid === undefined
        ? yield* problemOnSphere(values, readsPairsFirst)
        : problemInGrid(values, grid, readsPairsFirst);
    if (problem !== undefined) throw refusal(...problem);
    const shapes = (yield* locationsIn(values, readsPairsFirst)).map(({ shape }) => shape);
    if (shapes.length > 1 || shapes[0]?.type === "figure") flags.arrays |= 1 << field;
    const cells: DocumentValue[] = [];
    for (const shape of shapes) {
      if (shape.type === "point") {
        cells.push(valueOfPoint(shape, grid));
        continue;
      }
      for (const cell of yield* coverShapeInSlices(shape)) cells.push([cell]);
      yield;
    }
    return cells;
  } catch (error) {
    if (!isKvsError(error, "GEO_TOO_COMPLEX")) throw error;
    throw refusal("the shape has too many edges close together; simplify it", 16_755);
  }
}

function valueOfPoint(point: Point, grid: Grid | undefined): DocumentValue {
  return [grid === undefined ? cellOfPoint(point) : cellInGrid(grid, point), point.x, point.y];
}

function combinationAt(lists: readonly (readonly FieldValue[])[], number: number): FieldValue[] {
  let rest = number;
  return lists.map((list) => {
    const value = list[rest % list.length];
    rest = Math.floor(rest / list.length);
    return value;
  });
}

function* numbered<T>(count: number, itemAt: (number: number) => T): Iterable<T> {
  for (let number = 0; number < count; number++) yield itemAt(number);
}

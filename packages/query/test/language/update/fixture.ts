import {
  type DocumentValue,
  type Turns,
  decodeExact,
  encodeDocument,
  entriesOf,
  isDocument,
  toExact,
} from "@kvs/codec/internal";
import { type KvsError, type Random, isKvsError } from "@kvs/env";
import { expect } from "vitest";
import { parseCollation } from "../../../src/language/collation/collation.ts";
import { parseFilter } from "../../../src/language/filter/parse-filter.ts";
import {
  type CompiledUpdate,
  type UpdateContext,
  compileUpdate,
} from "../../../src/language/update/compile-update.ts";

export const NOW_MS = 1_700_000_000_123;

export interface Options {
  readonly filter?: unknown;
  readonly arrayFilters?: unknown;
  readonly collation?: unknown;
}

/** A context whose turns never end, unless others are given. No update here draws a random number. */
export function contextOf(turns: Turns = { wait: () => undefined }): UpdateContext {
  return { nowMs: NOW_MS, turns, random: {} as Random };
}

export function compile(
  update: unknown,
  { filter = {}, arrayFilters, collation }: Options = {},
): CompiledUpdate {
  return compileUpdate(update, {
    filter: parseFilter(filter),
    arrayFilters,
    collation: parseCollation(collation),
  });
}

/** The encoded document, with `_id: 1` in front unless it has an `_id`. */
export function stored(document: object): Uint8Array {
  const entries = entriesOf(toExact(document) as never);
  return encodeDocument(new Map([["_id", 1], ...entries]));
}

/** An exact value in a form that `toEqual` compares with its types and the order of its members. */
function shown(value: DocumentValue): unknown {
  if (Array.isArray(value)) return value.map(shown);
  return isDocument(value)
    ? { members: entriesOf(value).map(([name, member]) => [name, shown(member)]) }
    : value;
}

/** Expects exactly these bytes. */
export function expectBytes(actual: Uint8Array | undefined, expected: Uint8Array): void {
  expect(actual && shown(decodeExact(actual))).toStrictEqual(shown(decodeExact(expected)));
  expect([...actual!]).toEqual([...expected]);
}

/** The error that a body ends with. */
export async function failure(body: () => unknown): Promise<KvsError> {
  try {
    await body();
  } catch (error) {
    if (isKvsError(error)) return error;
    throw error;
  }
  throw new Error("it did not fail");
}

/**
 * Tries the mistakes that plain JavaScript allows on the public calls of a layer. Each mistake must
 * be refused with an error that names the argument, and must change nothing.
 */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished } from "vitest";

/** The argument's name in the message, wrong values for it, and the call. */
export type Row = readonly [string, readonly unknown[], (wrong: never) => unknown];

/** Why methods have no row. */
export interface Exemptions {
  readonly withoutArguments?: readonly string[];
  /** Methods for whose arguments every value is valid. */
  readonly acceptingAnything?: readonly string[];
  /** Methods that only KVS itself calls. */
  readonly internal?: readonly string[];
}

export const NOT_BYTES = ["ab", 7, null, [1], {}, new ArrayBuffer(1), Uint16Array.of(300)];
export const NOT_COUNTS = ["1", -1, 1.5, Number.NaN, {}];
export const NOT_IDS = [...NOT_COUNTS, 0, undefined];
export const NOT_PATHS = [undefined, "", 7, { path: "data" }];
export const NOT_BOOLEANS = ["false", 1, null];
export const NOT_FUNCTIONS = ["f", {}, null];
export const NOT_OPTIONS = ["fast", 2, true, null, [], () => undefined];
export const key = Uint8Array.of(1);
export const value = Uint8Array.of(2);

export async function newFolder(): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), "kvs-arguments-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  return folder;
}

export async function expectRefused(rows: readonly Row[]): Promise<void> {
  for (const [name, values, call] of rows) {
    for (const [at, wrong] of values.entries()) {
      const outcome = await Promise.resolve()
        .then(() => call(wrong as never))
        .then(
          () => "accepted",
          (error: unknown) => error,
        );
      expect(outcome, `value ${at} in ${String(call)}`).toMatchObject({
        code: "BAD_ARGUMENT",
        outcome: "none",
        message: expect.stringContaining(`${name} must be`),
      });
    }
  }
}

/**
 * Fails if a method of an object has neither a row nor an exemption, or if an exemption is wrong.
 *
 * @param named The object, under the name by which the rows call it: `{ wal }` for `wal.append(…)`.
 */
export function expectEveryMethodTried(
  named: Readonly<Record<string, object>>,
  rows: readonly Row[],
  { withoutArguments = [], acceptingAnything = [], internal = [] }: Exemptions,
): void {
  const [receiver, object] = Object.entries(named)[0]!;
  const methods = methodsOf(object);
  const calls = rows.map(([, , call]) => String(call)).join("\n");
  // Type arguments are replaced by spaces when the test is loaded.
  const hasRow = (name: string): boolean =>
    new RegExp(`\\b${receiver}\\.${name}\\s*\\(`).test(calls);
  const hasNoParameters = (name: string): boolean => /^[^(]*\(\)/.test(String(methods.get(name)));
  const exempt = [...withoutArguments, ...acceptingAnything, ...internal];

  expect({
    untried: [...methods.keys()].filter((name) => !hasRow(name) && !exempt.includes(name)),
    needlessExemptions: exempt.filter((name) => !methods.has(name) || hasRow(name)),
    withArguments: withoutArguments.filter((name) => !hasNoParameters(name)),
  }).toEqual({ untried: [], needlessExemptions: [], withArguments: [] });
}

/** The methods of an object by name. Of an overridden method, it gives the original. */
function methodsOf(object: object): Map<string, unknown> {
  const methods = new Map<string, unknown>();
  for (let owner = object; owner !== Object.prototype; owner = Object.getPrototypeOf(owner)) {
    for (const [name, property] of Object.entries(Object.getOwnPropertyDescriptors(owner))) {
      if (name !== "constructor" && typeof property.value === "function")
        methods.set(name, property.value);
    }
  }
  return methods;
}

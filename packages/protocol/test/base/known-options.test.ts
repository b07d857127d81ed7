import { expect, test } from "vitest";
import { KnownOptions } from "../../src/base/known-options.ts";

const PUT = new KnownOptions<{ ttlMs?: number }>("put", { ttlMs: true });

test.for([new Date(0), new Map([["ttlMs", 1]]), Promise.resolve({}), AbortSignal.abort(), /a/u])(
  "%s does not count as empty options",
  (given) => {
    expect(() => PUT.read(given as never)).toThrow("the options of put must be an object, but got");
  },
);

test("options may be an instance of a program's class, or have no prototype", () => {
  class Settings {
    readonly #ttlMs = 5;

    get ttlMs(): number {
      return this.#ttlMs;
    }
  }

  expect(PUT.read(new Settings()).ttlMs).toBe(5);
  expect(PUT.read(Object.create(null) as object)).toEqual({});
});

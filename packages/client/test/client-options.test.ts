import { expect, test } from "vitest";
import { type ClientOptions, resolveClientOptions } from "../src/client-options.ts";

test("options have defaults", () => {
  expect(resolveClientOptions({})).toEqual({
    timeoutMs: 10_000,
    compression: true,
    connectTimeoutMs: 5000,
    connections: 1,
    spreadReads: false,
    directConnection: false,
    name: "kvs-client",
    requestsMax: 65_536,
    bytesMax: 256 << 20,
  });
});

test.each<ClientOptions>([
  { timeoutMs: 0 },
  { timeoutMs: 1.5 },
  { timeoutMs: 2 ** 31 },
  { connectTimeoutMs: -1 },
  { connections: 17 },
  { connections: 0 },
  { maxStalenessMs: 0 },
  { consistency: "eventual" as "local" },
  { requestsMax: Number.NaN },
  { bytesMax: Infinity },
  { onEvent: 5 as never },
  { name: 5 as never },
])("%o is refused", (options) => {
  expect(() => resolveClientOptions(options)).toThrow("BAD_OPTION");
});

test("an unknown option is refused, with the one that was meant", () => {
  const options = { timeout: 5 } as ClientOptions;

  expect(() => resolveClientOptions(options)).toThrow("did you mean timeoutMs?");
  const withDatabase = { database: "shop" } as ClientOptions;
  expect(() => resolveClientOptions(withDatabase)).toThrow("specify the database in the URL");
});

import { expect, test } from "vitest";
import { newStorage, withDatabase } from "../fixture.ts";

const COUNT = 320;

/** Values of about a MiB each, which count how many of them have been encoded. */
function countedValues(): { readonly values: object[]; readonly encoded: Set<number> } {
  const text = "x".repeat(1_000_000);
  const encoded = new Set<number>();
  const values = Array.from({ length: COUNT }, (_, at) => ({
    get text() {
      encoded.add(at);
      return text;
    },
  }));
  return { values, encoded };
}

test.for([
  ["kv.batch", "TXN_BATCH_TOO_LARGE"],
  ["tx.batch", "TXN_TOO_LARGE"],
  ["addMany", "BATCH_TOO_LARGE"],
] as const)("%s stops encoding at the limit, and fails with %s", ([call, code]) =>
  withDatabase(newStorage(), async (db) => {
    const { values, encoded } = countedValues();
    const puts = values.map((value, key) => ({ type: "put", key, value }) as const);
    const calls = {
      "kv.batch": () => db.kv.batch(puts),
      "tx.batch": () => db.transaction((tx) => tx.batch(puts)),
      addMany: () => db.queue<object>("mail").addMany(values.map((data) => ({ data }))),
    };

    await expect(calls[call]()).rejects.toMatchObject({ code, outcome: "none" });

    expect(encoded.size).toBe(68);
  }),
);

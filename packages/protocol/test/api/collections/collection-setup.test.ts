import { KvsError } from "@kvs/env";
import { expect, test } from "vitest";
import { type Collection } from "../../../src/api/collections/collection.ts";
import { Declarations } from "../../../src/api/collections/declarations.ts";
import { type DatabaseExecutor, type Executor } from "../../../src/executors/executor.ts";

const CHECKED = { checkedCount: 1, invalidCount: 0, violations: [], next: undefined };

function openCollection(executor: Executor, name: string, options?: object): Collection<object> {
  return new Declarations(executor as DatabaseExecutor).open(name, options);
}

/** An executor that loses its connection at the first request of one type, and keeps the rules that it is given. */
function failingOnce(
  failing: string,
  outcome: "none" | "unknown",
): Executor & { readonly seen: string[] } {
  const seen: string[] = [];
  let stored: { data: Uint8Array } | undefined;
  return {
    seen,
    async execute(request): Promise<never> {
      const isFirst = !seen.includes(request.type);
      seen.push(request.type);
      if (isFirst && request.type === failing)
        throw new KvsError("CONNECTION_LOST", "it broke", { outcome });
      if (request.type === "setSchema") {
        stored = { data: request.rules!.bytes };
        return true as never;
      }
      const answers: Record<string, unknown> = { schema: stored, checkSchema: CHECKED, count: 1 };
      return answers[request.type] as never;
    },
  };
}

test("a call whose setup has an unknown outcome has none itself", async () => {
  const executor = failingOnce("setSchema", "unknown");

  const inserted = openCollection(executor, "things", { schema: {} }).insert({});

  await expect(inserted).rejects.toMatchObject({ code: "CONNECTION_LOST", outcome: "none" });
  expect(executor.seen).toEqual(["schema", "setSchema"]);
});

test("setSchema says that the schema is set if only its report fails", async () => {
  const things = openCollection(failingOnce("checkSchema", "none"), "things");

  await expect(things.setSchema({})).rejects.toMatchObject({ outcome: "applied" });
});

test("a report that failed is made with the next call, and its receiver may use the handle", async () => {
  const counts: Promise<number>[] = [];
  const onSchemaChange = (): unknown => (counts[0] = things.count());
  const things = openCollection(failingOnce("checkSchema", "none"), "things", {
    schema: {},
    onSchemaChange,
  });
  await expect(things.delete("a")).rejects.toThrow("it broke");

  await things.delete("a");

  expect(await Promise.all(counts)).toEqual([1]);
});

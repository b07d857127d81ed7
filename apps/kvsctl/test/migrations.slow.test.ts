import { connect } from "@kvs/client";
import { migrate } from "@kvs/protocol";
import { expect, test } from "vitest";
import { servedKvsctl } from "./served-kvsctl.ts";

const { run, url } = servedKvsctl();

test("migrations shows a failure with its error, and undeclare frees the schema", async () => {
  await using db = await connect(url(), { timeoutMs: 240_000, connectTimeoutMs: 240_000 });
  expect((await run("migration")).stdout).toContain("no definition is declared");
  await db.collection("orders").setSchema({ required: ["total"] });
  const migrations = [
    { name: "first" },
    { name: "totals", run: () => Promise.reject(new Error("no price")) },
    { name: "last", breaking: true },
  ];
  await expect(
    migrate(db, { collections: { orders: { schema: {} } }, migrations }),
  ).rejects.toThrow("no price");

  const shown = await run("migration");

  expect(shown.exitCode).toBe(1);
  expect(shown.stdout).toMatch(/first\W+done.*totals\W+failed.*last \(breaking\)\W+pending/s);
  expect(shown.stdout).toContain('revision 3: failed in the migration "totals": no price');
  expect(JSON.parse((await run("migration", "--json")).stdout)).toMatchObject({
    state: "failed",
    revision: 3,
  });
  expect((await run("schema", "delete", "orders")).stderr).toContain("kvsctl migration undeclare");
  expect((await run("migration", "undeclare")).stdout).toContain(
    "removed the declarations of 1 collection;",
  );
  expect((await run("schema", "delete", "orders")).exitCode).toBe(0);
}, 300_000);

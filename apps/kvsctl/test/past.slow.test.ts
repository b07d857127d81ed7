import { join } from "node:path";
import { open } from "@kvs/query";
import { expect, test } from "vitest";
import { servedKvsctl } from "./served-kvsctl.ts";

const { folder, run, lines, values, url } = servedKvsctl({
  more: { KVS_HISTORY: "1h", KVS_HISTORY_SIZE: "1GB" },
});

test("kvsctl and HTTP read the past of a server", async () => {
  await lines("insert", "orders", '{"_id": "a"}');
  await lines("put", "status", "open");
  const [{ version }] = (await values("stats", "--json")) as [{ version: number }];
  await lines("put", "status", "closed");
  await lines("insert", "orders", '{"_id": "b"}');
  const get = (at: string): Promise<Response> =>
    fetch(`http://${new URL(url()).host}/v1/databases/default/keys/status?at=${at}`);

  expect(await lines("count", "orders", "--at", `${version}`)).toEqual(["1"]);
  expect(await lines("count", "orders", "--at", "now")).toEqual(["2"]);
  expect((await run("count", "orders", "--at", "2h ago")).stderr).toMatch(/oldest available time/);
  expect((await lines("stats")).join()).toMatch(
    /history starts at.*history on disk\W+[\d.]+ K?B of 1 GB/,
  );
  expect(await (await get(`${version}`)).json()).toBe("open");
  expect((await get("2025-03-01T12:00+01:00")).status).toBe(410);
  expect((await get("2090-01-01")).status).toBe(400);
  expect((await get("yesterday")).status).toBe(400);
});

test("kvsctl reads the past of a folder, and an open without the option keeps it", async () => {
  const path = join(folder, "embedded");
  let db = await open(path, { history: "1h" });
  const { version } = await db.kv.put("status", "open");
  await db.kv.put("status", "closed");
  await db.close();

  const found = await lines("get", "status", "--data-dir", path, "--at", `${version}`);
  db = await open(path);
  const kept = await db.at(version).kv.get("status");
  await db.close();

  expect(found.join()).toContain("open");
  expect(kept).toBe("open");
  await expect(open(path, { history: "1 year" })).rejects.toMatchObject({ code: "BAD_OPTION" });
  await expect(open(path, { historyBytes: 0 })).rejects.toMatchObject({ code: "BAD_OPTION" });
});

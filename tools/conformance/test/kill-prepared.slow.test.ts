import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { ServerProcess } from "../src/server-process.ts";
import { wait } from "../src/walks.ts";

test("what is prepared is there, with its locks, when the server was killed, and is decided then", async () => {
  const folder = await mkdtemp(join(tmpdir(), "kvs-kill-prepared-"));
  let server = await ServerProcess.start(folder);
  const before = await server.connect();
  for (const name of ["kept", "gone"]) {
    const tx = await before.begin();
    await tx.put(name, "prepared");
    await tx.prepare(name, { coordinator: "of the test" });
  }
  const open = await before.begin();
  await open.put("open", "lost");
  await server.kill();
  await before.close();

  server = await ServerProcess.start(folder);
  const after = await server.connect();
  expect(await after.inDoubt()).toMatchObject([
    { globalId: "kept", coordinator: "of the test", keyCount: 1 },
    { globalId: "gone", coordinator: "of the test", keyCount: 1 },
  ]);
  let isFree = false;
  const waits = after.kv.put("gone", "next").then(() => (isFree = true));
  await wait(50);
  expect([await after.kv.get("kept"), await after.kv.get("open"), isFree]).toEqual([
    undefined,
    undefined,
    false,
  ]);
  const metrics = await (await fetch(`http://127.0.0.1:${server.port}/metrics`)).text();
  expect(metrics).toContain("\nkvs_transactions_in_doubt 2\n");
  expect(metrics).toMatch(/\nkvs_transaction_in_doubt_oldest_seconds 0?[.\d]+\n/u);
  await after.rollbackPrepared("gone");
  await waits;
  const { version } = await after.commitPrepared("kept");
  await server.kill();
  await after.close();

  server = await ServerProcess.start(folder);
  const last = await server.connect();
  expect(await last.inDoubt()).toEqual([]);
  expect(await last.kv.getEntry("kept")).toEqual({ value: "prepared", version });
  expect(await last.kv.get("gone")).toBe("next");
  expect(await last.commitPrepared("kept")).toEqual({ version });
  await last.close();
  await server.stop();
  await rm(folder, { recursive: true });
});

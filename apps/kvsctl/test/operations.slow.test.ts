import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@kvs/client";
import { ServerProcess } from "@kvs/server-app/testing";
import { expect, onTestFinished, test, vi } from "vitest";
import { WarmKvsctl } from "./warm-kvsctl.ts";

// The machine may be busy.
vi.setConfig({ testTimeout: 300_000 });

test("an operator finds the transaction that keeps a write waiting, and kills it", async () => {
  const folder = mkdtempSync(join(tmpdir(), "kvsctl-operations-"));
  const kvsctl = new WarmKvsctl();
  const server = await ServerProcess.start({ dataDir: join(folder, "data") });
  const db = await connect(server.url, { name: "billing", timeoutMs: 240_000 });
  onTestFinished(async () => {
    await db.close();
    await Promise.all([server.stop(), kvsctl.stop()]);
    rmSync(folder, { recursive: true, force: true });
  });
  const run = async (line: string): Promise<string> => {
    const options = { cwd: folder, variables: { KVS_URL: server.url } };
    const { exitCode, stdout, stderr } = await kvsctl.run(line.split(" "), options);
    return exitCode === 0 ? stdout : `${exitCode} ${stderr}`;
  };
  await db.collection("orders").insert({ _id: "a", n: 1 });
  const holder = await db.begin({ timeoutMs: 240_000 });
  await holder.collection("orders").delete("a");
  const write = (): Promise<unknown> =>
    db.collection("orders").updateOne({ _id: "a" }, { $set: { n: 2 } });
  const written = vi.waitFor(write, 240_000); // again after each timeout of its lock

  const id = await vi.waitFor(async () => {
    const listed = await run("operation list");
    expect(listed).toMatch(
      /waiting {2}modify {2}\w+\.orders\n.* billing over kvs\n.*\{\$set: \{n: 2\}\}/,
    );
    return /which operation (\d+) holds/.exec(listed)![1]!;
  }, 120_000);
  expect(await run(`operation kill ${id}`)).toContain(`killed operation ${id}`);

  await written;
  await expect(holder.commit()).rejects.toMatchObject({ code: "OPERATION_KILLED" });
  expect(await run(`operation kill ${id}`)).toMatch(/^1 .*has no operation \d+: it has finished/);
  expect(await run("operation kill one")).toContain("It must be a whole number");
  expect(await run("connection list")).toContain("billing");
  expect(JSON.parse(await run("top --json"))).toMatchObject({
    collection: "orders",
    inserts: { count: 1 },
  });
  expect(await run("slow-query list")).toMatch(/query shapes? took 100 ms or more/);
  expect(await run("slow-query list --threshold 2s")).toContain("took 2.0 s or more");
  expect(await run("slow-query list --threshold off")).toContain("is not recording slow queries");
});

/** Runs the copies in memory that docs/changes.md and docs/key-value.md print. */
import { cp, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { connect } from "@kvs/client";
import type { Database } from "@kvs/protocol";
import { expect, onTestFinished, test, vi } from "vitest";
import { readExamples } from "../src/api-page.ts";
import { ServerProcess } from "../src/server-process.ts";

// The machine may be busy.
vi.setConfig({ testTimeout: 300_000 });
const PATIENCE = { timeout: 60_000 };

/** Runs the page's example with `startOver`, and stays in its loop. @returns The example's map. */
async function runRecipe(page: string, database: Database): Promise<Map<string, unknown>> {
  const example = (await readExamples(page)).find((each) => each.includes("startOver"))!;
  const body = example
    .replace(/^const (\w+) = new Map.*$/m, "$& expose($1);")
    .replaceAll(/^ *(?:break;|console\.log).*$/gm, "");
  const folder = await mkdtemp(join(tmpdir(), "kvs-recipe-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  const file = join(folder, "recipe.mts");
  await writeFile(file, `export async function run(db, orders, expose) {\n${body}}`);
  const { run } = await import(pathToFileURL(file).href);
  return new Promise((resolve) => void run(database, database.collection("orders"), resolve));
}

test("the manual's copies follow a drop, a long outage and the restore of an older backup", async () => {
  const folder = await mkdtemp(join(tmpdir(), "kvs-feeds-"));
  const data = join(folder, "data");
  const backup = join(folder, "backup");
  let server = await ServerProcess.start(data);
  onTestFinished(() => server.kill().then(() => rm(folder, { recursive: true })));
  const restartIn = async (path: string): Promise<void> => {
    server = await ServerProcess.start(path, "--port", String(server.port));
  };
  await using writer = await server.connect();
  await using reader = await connect(server.url("default"), { timeoutMs: 2000 });
  await writer.collection("orders").insert({ _id: "old" });
  const orders = await runRecipe("docs/changes.md", reader);
  const flags = await runRecipe("docs/key-value.md", reader);
  const keys = (): string[] => [...orders.keys(), ...flags.keys()];
  const expectKeys = (...wanted: string[]): Promise<void> =>
    expect.poll(keys, PATIENCE).toEqual(wanted);
  await expectKeys("old", "flag,search");

  await server.stop();
  await cp(data, backup, { recursive: true });
  await expect(reader.kv.get("any")).rejects.toMatchObject({ code: "DEADLINE_EXCEEDED" });
  await restartIn(data);
  await writer.collection("orders").drop();
  await expectKeys("flag,search");
  await writer.collection("orders").insert({ _id: "new" });
  await writer.kv.put(["flag", "chat"], true);
  await expectKeys("new", "flag,search", "flag,chat");

  await server.stop();
  await restartIn(backup);

  await expectKeys("old", "flag,search");
});

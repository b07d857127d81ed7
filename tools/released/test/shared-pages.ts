import { execFile } from "node:child_process";
import { statSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { connect } from "@kvs/client";
import { type Database } from "@kvs/protocol";
import { open } from "@kvs/query";
import { expect, vi } from "vitest";
import { KVSCTL, PATIENCE_MS, RunningNodes, type ServerProgram } from "./running-nodes.ts";

/** Lengths whose last page is mostly empty before format 24. */
const LENGTHS: readonly number[] = [1400, 1400, 2100, 4100, 5500];
const VALUES_EACH_WRITER = 60;

/** Both programs write long values into a folder of the release, in turns, until the current one converts it. */
export async function convertFolderOfRelease(
  folder: string,
  openReleased: (path: string) => Promise<Database>,
): Promise<void> {
  const pageFileBytes = (): number => statSync(join(folder, "pages.kvs")).size;
  const writers: string[] = [];
  for (const [writer, openFolder] of [
    ["released", openReleased],
    ["current", open],
    ["released again", openReleased],
  ] as const) {
    const database = await openFolder(folder);
    await expectValues(database, writers);
    await putValues(database, writer);
    writers.push(writer);
    if (writer === "current") await database.compact();
    await database.close();
  }

  const database = await open(folder);
  await database.compact();
  const bytesBefore = pageFileBytes();
  await database.compact({ convert: true });

  expect(pageFileBytes()).toBeLessThan(bytesBefore * 0.65);
  await expectValues(database, writers);
  await database.close();
  await expect(openReleased(folder)).rejects.toThrow("PAGER_UNKNOWN_VERSION");
}

/** Upgrades a cluster of the release node by node, and tries to convert it after each step. */
export async function convertClusterOfRelease(
  folder: string,
  releasedServer: ServerProgram,
): Promise<void> {
  await using nodes = await RunningNodes.start(folder, ["n1", "n2"], releasedServer);
  await nodes.whenWhole();
  await using database = await connect(nodes.url, { timeoutMs: PATIENCE_MS });
  const upgrade = async (name: string): Promise<void> => {
    await nodes.stop(name);
    await nodes.start(name);
    await nodes.whenWhole();
  };
  await putValues(database, "released");
  await expect(database.compact({ convert: true })).rejects.toThrow("PROTOCOL_UNKNOWN_CODE");

  await upgrade("n1");
  await vi.waitFor(async () => {
    if ((await nodes.whenWhole()) !== "n1") await database.cluster().transferLeadership("n1");
    await using viaUpgraded = await connect(nodes.urlOf("n1"), { timeoutMs: PATIENCE_MS });
    await expect(viaUpgraded.compact({ convert: true })).rejects.toThrow("CLUSTER_VERSION");
  }, PATIENCE_MS);
  await putValues(database, "mixed");

  await upgrade("n2");
  const follower = (await nodes.whenWhole()) === "n1" ? "n2" : "n1";
  const words = ["--url", nodes.urlOf(follower), "compact", "--convert"];
  await promisify(execFile)(process.execPath, [KVSCTL, ...words]);

  await expectValues(database, ["released", "mixed"]);
  const valueBytes = 2 * valuesOf("").reduce((sum, [, value]) => sum + value.length, 0);
  for (const name of nodes.names) {
    const pageFileBytes = (): number => statSync(join(nodes.pathOf(name), "pages.kvs")).size;
    await expect.poll(pageFileBytes, { timeout: PATIENCE_MS }).toBeLessThan(1.6 * valueBytes);
  }
  await nodes.stopAll();
}

function valuesOf(writer: string): (readonly [key: string, value: string])[] {
  return Array.from({ length: VALUES_EACH_WRITER }, (_, at) => {
    const key = `${writer} ${at}`;
    return [key, "".padEnd(LENGTHS[at % LENGTHS.length]!, `${key};`)];
  });
}

async function putValues({ kv }: Database, writer: string): Promise<void> {
  await Promise.all(valuesOf(writer).map(([key, value]) => kv.put(key, value)));
}

async function expectValues({ kv }: Database, writers: readonly string[]): Promise<void> {
  const expected = writers.flatMap(valuesOf);
  const found = await Promise.all(expected.map(async ([key]) => [key, await kv.get(key)]));
  expect(found).toEqual(expected);
}

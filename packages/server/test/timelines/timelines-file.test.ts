import { crc32, decodeUtf8, encodeUtf8 } from "@kvs/codec/internal";
import { type Environment, createRandom } from "@kvs/env";
import { InstantWorld, SimStorage } from "@kvs/sim/internal";
import { replaceFile } from "@kvs/txn/internal";
import { expect, test } from "vitest";
import { readTimelinesFile, writeTimelinesFile } from "../../src/timelines/timelines-file.ts";

const NOTE = { history: [{ id: "a", forkTs: 0 }], clusterId: 7, isAheadOfSource: true };
const lineOf = (text: string) =>
  `${crc32(encodeUtf8(text)).toString(16).padStart(8, "0")} ${text}\n`;

function withFolder(
  body: (environment: Environment, storage: SimStorage) => Promise<void>,
): Promise<void> {
  const storage = new SimStorage({ random: createRandom(1) });
  return new InstantWorld(storage).run(async (environment) => {
    await environment.disk.makeDirectory("data");
    await environment.disk.syncDirectory(".");
    await body(environment, storage);
  });
}

test("the timelines are one line of JSON behind its checksum", () =>
  withFolder(async (environment, storage) => {
    expect(await readTimelinesFile(environment, "data")).toBeUndefined();

    await writeTimelinesFile(environment, "data", NOTE);

    expect(decodeUtf8(storage.readFile("data/history"))).toBe(lineOf(JSON.stringify(NOTE)));
    expect(await readTimelinesFile(environment, "data")).toEqual(NOTE);
  }));

test("a file that was renamed without a sync is durable once it has been read", () =>
  withFolder(async (environment, storage) => {
    await replaceFile(environment, "data", "data/next", encodeUtf8(lineOf(JSON.stringify(NOTE))));
    await environment.disk.rename("data/next", "data/history");

    await readTimelinesFile(environment, "data");

    expect(storage.worstCase().files()).toEqual(["data/history"]);
  }));

test.each([
  ["a changed digit", encodeUtf8(lineOf(JSON.stringify(NOTE)).replace(":7", ":8"))],
  ["no end of line", encodeUtf8(lineOf(JSON.stringify(NOTE)).trim())],
  ["no text", Uint8Array.of(0xff)],
  ["a fork before 0", encodeUtf8(lineOf('{"history":[{"id":"a","forkTs":-1}]}'))],
])("a file with %s is damaged", (_what, bytes) =>
  withFolder(async (environment) => {
    await replaceFile(environment, "data", "data/history", bytes);

    await expect(readTimelinesFile(environment, "data")).rejects.toMatchObject({
      code: "SERVER_DAMAGED_NODE",
      details: { path: "data/history" },
    });
  }),
);

import { existsSync, mkdtempSync, readdirSync, readlinkSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, test, vi } from "vitest";
import { open } from "../wiring/index.ts";

const OPEN_FILES = "/proc/self/fd";

function temporaryFiles(): string[] {
  return readdirSync(OPEN_FILES).flatMap((descriptor) => {
    try {
      const path = readlinkSync(join(OPEN_FILES, descriptor));
      return path.includes("/temporary-") ? [path] : [];
    } catch {
      return []; // closed meanwhile
    }
  });
}

if (!existsSync(OPEN_FILES)) console.log("skipped: files of lost cursors, for there is no /proc");

test.skipIf(!existsSync(OPEN_FILES))(
  "a sorted cursor that the program has lost gives its file back",
  async () => {
    setFlagsFromString("--expose-gc");
    const collect = runInNewContext("gc") as () => void;
    const folder = mkdtempSync(join(tmpdir(), "kvs-open-"));
    const database = await open(folder);
    const texts = database.collection("texts");
    const text = "x".repeat(1 << 20);
    for (let n = 0; n < 40; n++) await texts.insert({ n, text });

    const readFirst = async (): Promise<unknown> => {
      const cursor = texts.find({ sort: { n: -1 } })[Symbol.asyncIterator]();
      return (await cursor.next()).value;
    };
    expect(await readFirst()).toMatchObject({ n: 39 });

    expect(temporaryFiles()).toHaveLength(1);
    await vi.waitUntil(() => (collect(), temporaryFiles().length === 0), 60_000);
    await database.close();
    rmSync(folder, { recursive: true });
  },
);

test("a replicated store without its node's files, as a snapshot leaves it, is only read", async () => {
  await using database = await open(":memory:", { isReplicated: true });

  expect(await database.kv.get("key")).toBeUndefined();
  await expect(database.kv.put("key", 1)).rejects.toThrow("TXN_READ_ONLY");
});

test("generated ids rise over all databases of a thread", async () => {
  await using one = await open(":memory:");
  await using other = await open(":memory:");

  const ids: string[] = [];
  for (let count = 0; count < 200; count++)
    ids.push(await (count % 2 === 0 ? one : other).collection("things").insert({}));

  expect(ids).toEqual(ids.toSorted());
});

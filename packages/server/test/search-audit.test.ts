import { encodeUtf8 } from "@kvs/codec/internal";
import { MemoryDisk } from "@kvs/env";
import { expect, test } from "vitest";
import { auditFile } from "../src/audit/audit-format.ts";
import { searchAudit } from "../src/audit/search-audit.ts";

const ALL = {
  before: undefined,
  user: undefined,
  database: undefined,
  category: undefined,
  action: undefined,
  failed: false,
};

/** Files of `count` lines, each of `lineBytes`. Every seventh record is of the user ann. The last line is torn. */
async function logOf(fileCount: number, count: number, lineBytes: number): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  await disk.makeDirectory("audit");
  for (let first = 1; first <= fileCount * count; first += count) {
    const lines = Array.from({ length: count }, (_, at) => {
      const seq = first + at;
      const record = {
        seq,
        time: "",
        category: "login",
        action: "http",
        user: seq % 7 === 0 ? "ann" : "bob",
        batch: seq,
      };
      const end = `","hash":"${"0".repeat(64)}"}\n`;
      return (
        `${JSON.stringify(record).slice(0, -1)},"client":"`.padEnd(lineBytes - end.length, "x") +
        end
      );
    });
    const file = await disk.open(`audit/${auditFile(first, 0).name}`, { create: true });
    await file.writeAt(
      encodeUtf8(`${lines.join("")}{"seq":`.padEnd(count * lineBytes + 1024, " ")),
      0,
    );
    await file.close();
  }
  return disk;
}

async function pagesOf(disk: MemoryDisk, user?: string): Promise<number[][]> {
  const pages: number[][] = [];
  let before: string | undefined;
  do {
    const { lines, next } = await searchAudit(disk, "audit", { ...ALL, user, before });
    pages.push(lines.map((line) => JSON.parse(line).seq));
    before = next;
  } while (before !== undefined);
  return pages;
}

test.each([1024, 1023, 1025])(
  "pages have each record of %i bytes once, the newest first",
  async (lineBytes) => {
    const disk = await logOf(2, 350, lineBytes);
    const all = Array.from({ length: 700 }, (_, at) => 700 - at);

    expect((await pagesOf(disk)).flat()).toEqual(all);
    expect(await pagesOf(disk, "ann")).toEqual([all.filter((seq) => seq % 7 === 0)]);
  },
);

test("a search that finds little stops after 8 MiB, and can go on", async () => {
  const disk = await logOf(1, 210, 50_000);

  const pages = await pagesOf(disk, "ann");

  expect(pages).toHaveLength(2);
  expect(pages.flat()).toEqual(Array.from({ length: 30 }, (_, at) => 210 - 7 * at));
});

test("a place that no answer gave is refused", async () => {
  const search = searchAudit(await logOf(1, 1, 300), "audit", { ...ALL, before: "yesterday" });

  await expect(search).rejects.toMatchObject({ code: "BAD_OPTION" });
});

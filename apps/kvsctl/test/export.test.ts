import { mkdir, mkdtempDisposable, readFile, readlink, symlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { intoFile } from "../src/commands/export.ts";

test("intoFile never replaces a link whose target is missing, but writes that target or fails", async () => {
  await using folder = await mkdtempDisposable(join(tmpdir(), "kvsctl-export-"));
  const link = join(folder.path, "latest.jsonl");
  await symlink(join("volume", "all.jsonl"), link);
  const write = (): Promise<unknown> => intoFile(link, async (stream) => stream.write("{}"));

  await expect(write()).rejects.toThrow("cannot be written (ENOENT)");
  await mkdir(join(folder.path, "volume"));
  await write();

  expect(await readlink(link)).toBe(join("volume", "all.jsonl"));
  expect(await readFile(link, "utf8")).toBe("{}");
});

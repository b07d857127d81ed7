import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished, test } from "vitest";
import { ROOT } from "./page-shells.ts";
import { followReadme } from "./readme-reader.ts";

// They are written for a POSIX shell.
test.skipIf(process.platform === "win32")(
  "the commands of the README work with the packed release",
  { tags: "deep" },
  async () => {
    const { version } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8"));

    await followReadme(join(process.env["RELEASE_DIR"] ?? pack(), `kvsdb-${version}.tgz`));
  },
);

function pack(): string {
  const folder = mkdtempSync(join(tmpdir(), "kvs-packed-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  execFileSync("npm", ["pack", "--silent", "--pack-destination", folder], { cwd: ROOT });
  return folder;
}

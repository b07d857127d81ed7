import { execFileSync } from "node:child_process";
import { realpath, symlink } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { tempFolder } from "../temp-folder.ts";

test.each(["all", "narrow"])(
  "a program with %s rights gets paths that it may write",
  async (kind) => {
    const [release, kept] = [await tempFolder(), await realpath(await tempFolder())];
    const link = join(release, "data");
    await symlink(kept, link, "junction");
    const rights = [
      "--permission",
      "--allow-fs-read=*",
      `--allow-fs-write=${kind === "all" ? "*" : release}`,
    ];
    const program = `import { writeFileSync } from "node:fs";
    import { followLinks, withoutLinks } from "${new URL("../../src/disk/folder-links.ts", import.meta.url).href}";
    for (const path of [withoutLinks(process.argv[1]), await followLinks(process.argv[1])]) {
      writeFileSync(path + "/file", "");
      console.log(path);
    }`;

    const printed = execFileSync(
      process.execPath,
      [...rights, "--input-type=module", "-e", program, link],
      { cwd: release },
    );

    expect(String(printed)).toBe(`${kind === "all" ? kept : link}\n`.repeat(2));
  },
);

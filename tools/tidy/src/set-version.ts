/** `pnpm set-version`: applies the changesets, and copies the new version to the other files. */
import { execSync } from "node:child_process";
import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { readSourceTree } from "./source-tree.ts";
import { updateVersions } from "./versions.ts";

const root = fileURLToPath(new URL("../../..", import.meta.url));
const hasChangesets = readdirSync(join(root, ".changeset")).some(
  (name) => name.endsWith(".md") && name !== "README.md",
);
if (hasChangesets) execSync("changeset version", { cwd: root, stdio: "inherit" });
for (const [file, text] of updateVersions(await readSourceTree(root))) {
  writeFileSync(join(root, file), text);
  console.log(`updated ${file}`);
}

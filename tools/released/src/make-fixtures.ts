// Makes the fixtures of a release anew, or those that are named: node tools/released/src/make-fixtures.ts RELEASE [NAME…]
import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { packFixture } from "./fixture.ts";
import { DATA_MAKERS } from "./make-data.ts";
import { LATER_DATA_MAKERS } from "./make-later-data.ts";
import { RELEASES, ReleasedProgram, whyAbsent } from "./released-program.ts";

const [releaseName, ...given] = process.argv.slice(2);
const release = RELEASES.find(({ name }) => name === releaseName);
if (release === undefined)
  throw new Error(`name a release: ${RELEASES.map(({ name }) => name).join(", ")}`);
const reason = await whyAbsent(release);
if (reason !== undefined) throw new Error(reason);
const program = await ReleasedProgram.unpack(release);
try {
  // Beside the packages of the release, so that it imports those.
  const scripts = program.pathOf("tools/released/src");
  cpSync(fileURLToPath(new URL(".", import.meta.url)), scripts, { recursive: true });
  const makers = { ...DATA_MAKERS, ...(release.format > 2 && LATER_DATA_MAKERS) };
  for (const name of given.length > 0 ? given : Object.keys(makers)) {
    const folder = program.pathOf(join("made", name));
    mkdirSync(folder, { recursive: true });
    const script = name in DATA_MAKERS ? "make-data.ts" : "make-later-data.ts";
    const command = [join(scripts, script), name, folder, String(release.format)];
    const { status, signal } = spawnSync(process.execPath, command, { stdio: "inherit" });
    if (status !== 0 && signal !== "SIGKILL") throw new Error(`the data of ${name} were not made`);
    packFixture(`${release.name}/${name}`, folder);
    console.log(`${name} is made`);
  }
} finally {
  await program.remove();
}

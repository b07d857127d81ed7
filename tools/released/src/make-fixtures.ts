// Makes the fixtures of a release anew, or those that are named: node tools/released/src/make-fixtures.ts RELEASE [NAME…]
import { spawnSync } from "node:child_process";
import { cpSync, globSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { packFixture } from "./fixture.ts";
import { APPLICATION_DATA_MAKERS } from "./make-application-data.ts";
import { DATA_MAKERS } from "./make-data.ts";
import { FORMAT_25_DATA_MAKERS } from "./make-format-25-data.ts";
import { LATER_DATA_MAKERS } from "./make-later-data.ts";
import { LAYER_DATA_MAKERS } from "./make-layer-data.ts";
import { UPGRADE_DATA_MAKERS } from "./make-upgrade-data.ts";
import { RELEASES, ReleasedProgram, whyAbsent } from "./released-program.ts";

/** The scripts that write fixtures, each with the formats of the first and last release that can run it. */
const SCRIPTS = [
  { file: "make-data.ts", makers: DATA_MAKERS, from: 1, to: Infinity },
  { file: "make-later-data.ts", makers: LATER_DATA_MAKERS, from: 16, to: Infinity },
  { file: "make-application-data.ts", makers: APPLICATION_DATA_MAKERS, from: 22, to: Infinity },
  { file: "make-layer-data.ts", makers: LAYER_DATA_MAKERS, from: 22, to: Infinity },
  { file: "make-upgrade-data.ts", makers: UPGRADE_DATA_MAKERS, from: 24, to: 24 },
  { file: "make-format-25-data.ts", makers: FORMAT_25_DATA_MAKERS, from: 25, to: 25 },
] as const;
/** Up to 0.2.0, the public entry points had the names that the scripts now take from `/internal`. */
const LAST_FORMAT_WITH_PUBLIC_INTERNALS = 24;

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
  if (release.format <= LAST_FORMAT_WITH_PUBLIC_INTERNALS) importPublicEntries(scripts);
  const zod = fileURLToPath(new URL("../node_modules/zod", import.meta.url));
  symlinkSync(zod, program.pathOf("node_modules/zod"));
  const runnable = SCRIPTS.filter(({ from, to }) => from <= release.format && release.format <= to);
  const names = runnable.flatMap(({ makers }) => Object.keys(makers));
  for (const name of given.length > 0 ? given : names) {
    const folder = program.pathOf(join("made", name));
    mkdirSync(folder, { recursive: true });
    const script = runnable.find(({ makers }) => name in makers)?.file;
    if (script === undefined)
      throw new Error(`the fixture must be one of ${names.join(", ")}, but got ${name}`);
    const command = [join(scripts, script), name, folder, String(release.format)];
    const { status, signal } = spawnSync(process.execPath, command, { stdio: "inherit" });
    if (status !== 0 && signal !== "SIGKILL") throw new Error(`the data of ${name} were not made`);
    packFixture(`${release.name}/${name}`, folder);
    console.log(`${name} is made`);
  }
} finally {
  await program.remove();
}

function importPublicEntries(scripts: string): void {
  for (const file of globSync("*.ts", { cwd: scripts }).map((name) => join(scripts, name))) {
    writeFileSync(file, readFileSync(file, "utf8").replaceAll('/internal";', '";'));
  }
}

/**
 * Checks the built package on the system that runs this program, with real files and processes:
 *
 *     node apps/kvsdb/build.mjs
 *     node tools/conformance/src/platform/main.ts [CHECK…]
 *
 * The variable `BUNDLE_DIR` must name the folder `dist` that the first command makes. Without a name, all checks run. The
 * program needs neither a test runner nor a shell, so one bundle of it also runs in `node.exe` under Wine.
 */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runCases } from "../run-suite.ts";
import { CHECKS } from "./checks.ts";

const given = process.argv.slice(2);
if (process.env["BUNDLE_DIR"] === undefined || given.some((name) => !CHECKS.has(name))) {
  console.error(`Set BUNDLE_DIR, and name none or some of: ${[...CHECKS.keys()].join(", ")}.`);
  process.exit(2);
}

console.log(`Node.js ${process.versions.node} on ${process.platform}`);
const cases = (given.length === 0 ? [...CHECKS.keys()] : given).map((name) => ({
  name,
  async run(): Promise<void> {
    // A space and a letter outside ASCII, as the folders of many users have them.
    const folder = await mkdtemp(join(tmpdir(), "kvs platform é-"));
    await CHECKS.get(name)!(folder);
    await rm(folder, { recursive: true, maxRetries: 5 });
  },
}));
// A check that fails may leave servers running, which end with this process.
process.exit((await runCases(cases)) ? 0 : 1);

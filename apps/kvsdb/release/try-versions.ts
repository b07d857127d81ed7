import { spawnSync } from "node:child_process";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";

/** The Node.js of each line that people still have, and the npm that it is tried with. */
const VERSIONS = [
  { node: 20, npm: 10, isServed: false },
  { node: 22, npm: 10, isServed: false },
  { node: 24, npm: 11, isServed: false },
  { node: 26, npm: 11, isServed: true },
  { node: 26, npm: 12, isServed: true },
] as const;
const USES = [
  ["node", "-e", 'require("kvsdb").open(":memory:").then((db) => db.close())'],
  ["node", "--input-type=module", "-e", 'await (await (await import("kvsdb")).open("x")).close()'],
  ["node", "--input-type=module", "-e", 'import "kvsdb/level"; import "kvsdb/keyv";'],
  ["node", "node_modules/.bin/kvsctl", "--version"],
  ["node", "node_modules/.bin/kvs-server", "--version"],
  [
    "node",
    "-e",
    'require("mongodb-memory-server").MongoMemoryServer.create().then((server) => server.stop())',
  ],
];
const NEEDED = /KVS does not run on Node\.js [\d.]+; install Node\.js 26 or newer/;

/**
 * Installs the package with each npm, also as the test server, and uses it with each Node.js; the registry provides them. It comes from the git
 * repository `root`, or, where the bundler does not run, from the file `packed`. Takes minutes.
 *
 * @returns what went wrong.
 */
export function tryVersions(root: string, packed: string, folder: string): string[] {
  const findings: string[] = [];
  for (const { node, npm, isServed } of VERSIONS) {
    const title = `Node.js ${node}, npm ${npm}`;
    const user = join(folder, `node-${node}-npm-${npm}`);
    const run = (words: readonly string[]): { status: number | null; stderr: string } =>
      spawnSync(
        "npx",
        ["--yes", "--package", `node@${node}`, "--package", `npm@${npm}`, "--", ...words],
        { cwd: user, encoding: "utf8" },
      );
    mkdirSync(user, { recursive: true });
    writeFileSync(join(user, "package.json"), '{ "name": "user", "version": "1.0.0" }');
    const source = isServed ? `git+${pathToFileURL(root).href}` : packed;
    for (const wanted of [source, `mongodb-memory-server@${source}`]) {
      const installed = run(["npm", "install", "--allow-git=root", wanted]);
      if (installed.status !== 0)
        findings.push(`${title}: npm install ${wanted}: ${installed.stderr}`);
    }
    for (const use of USES) {
      const { status, stderr } = run(use);
      const isRight = isServed ? status === 0 : status !== 0 && NEEDED.test(stderr);
      if (!isRight) findings.push(`${title}: ${use.join(" ")}: exit code ${status}, ${stderr}`);
    }
    console.log(title);
    rmSync(user, { recursive: true });
  }
  return findings;
}

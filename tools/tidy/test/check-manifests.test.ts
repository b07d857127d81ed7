import { expect, test } from "vitest";
import { checkManifests } from "../src/check-manifests.ts";
import { manifestOf, shown, treeOf } from "./tree.ts";

const ROOT = { name: "kvsdb", version: "0.1.0", packageManager: "pnpm@1.2.3" };
const CATALOG = "catalog:\n  rolldown: 2.0.0\n  ws: 1.0.0\n";

function check(
  changes: Readonly<Record<string, unknown>>,
  root: Readonly<Record<string, unknown>> = ROOT,
  folder = "packages/wal",
): string[] {
  const tree = treeOf({
    "package.json": JSON.stringify(root, undefined, 2),
    "pnpm-workspace.yaml": CATALOG,
    "packages/env/package.json": manifestOf("env"),
    "packages/env/README.md": "",
    "packages/env/tsconfig.json": "",
    "packages/env/tsconfig.build.json": "",
    [`${folder}/package.json`]: manifestOf(folder.split("/")[1]!, {
      ...(folder === "packages/wal" ? { scripts: WAL_SCRIPTS } : {}),
      ...changes,
    }),
    [`${folder}/README.md`]: "",
    [`${folder}/tsconfig.json`]: "",
    [`${folder}/tsconfig.build.json`]: "",
  });
  return shown(checkManifests(tree));
}

const WAL_SCRIPTS = {
  build: "tsc",
  types: "tsc",
  test: "vitest run --root ../.. packages/wal/",
};

const PUBLISHED = { ".": { types: "./dist/index.d.ts", default: "./dist/index.js" } };

test("manifests that follow the rules are fine", () => {
  const root = { ...ROOT, devDependencies: { rolldown: "2.0.0", ws: "1.0.0" } };

  expect(check({ dependencies: { "@kvs/env": "workspace:*", ws: "catalog:" } }, root)).toEqual([]);
});

test("with wiring beside the sources, both keep their folder when published", () => {
  const exports = { ".": "./wiring/index.ts", "./engine": "./src/index.ts" };
  const published = (entry: string): object => ({
    types: `./dist/${entry}.d.ts`,
    default: `./dist/${entry}.js`,
  });
  const wired = { ".": published("wiring/index"), "./engine": published("src/index") };

  expect(check({ exports, publishConfig: { access: "public", exports: wired } })).toEqual([]);
  const flat = { ".": published("index"), "./engine": published("index") };
  expect(check({ exports, publishConfig: { access: "public", exports: flat } })).toHaveLength(2);
});

test.each([
  ["name", { name: "@kvs/log" }],
  ["version", { version: "0.2.0" }],
  ["license", { license: "MIT" }],
  ["type", { type: "commonjs" }],
  ["description", { description: "no sentence" }],
  ["files", { files: ["dist", "src", "README.md"] }],
  ["engines.node", { engines: { node: ">=20" } }],
  ["private", { private: true }],
  ["build script", { scripts: { ...WAL_SCRIPTS, build: undefined } }],
  ["scripts.test", { scripts: { ...WAL_SCRIPTS, test: "vitest" } }],
  ["exports", { exports: { ".": "./dist/index.js" }, publishConfig: { access: "public" } }],
  ["publishConfig", { publishConfig: { access: "public" } }],
  ["publishConfig.access", { publishConfig: { exports: PUBLISHED, access: "restricted" } }],
  ["left-pad", { devDependencies: { "left-pad": "1.0.0" } }],
  ["@kvs/env", { dependencies: { "@kvs/env": "0.1.0" } }],
  ["@kvs/txn", { dependencies: { "@kvs/txn": "workspace:*" } }],
  ["@kvs/sim", { dependencies: { "@kvs/sim": "workspace:*" } }],
])("a fault in %s is found", (name, changes) => {
  const found = check(changes);

  expect(found).toHaveLength(1);
  expect(found[0]).toMatch(/^packages\/wal\/package\.json:\d+ /);
  expect(found[0]).toContain(name);
});

test("a test may depend on the simulator", () => {
  expect(check({ devDependencies: { "@kvs/sim": "workspace:*" } })).toEqual([]);
});

test("a package without a README is found", () => {
  const tree = treeOf({
    "package.json": JSON.stringify(ROOT),
    "packages/env/package.json": manifestOf("env"),
    "packages/env/tsconfig.json": "",
    "packages/env/tsconfig.build.json": "",
  });

  expect(shown(checkManifests(tree))).toEqual([
    "packages/env/package.json:2 the package lacks README.md",
  ]);
});

test("a finding names the line of the key", () => {
  const [found] = check({ dependencies: { "@kvs/txn": "workspace:*" } });
  const lines = manifestOf("wal", { scripts: WAL_SCRIPTS }).split("\n");

  // The dependency's line follows the last line but one of the unchanged manifest.
  expect(found).toContain(`package.json:${lines.length + 1} `);
});

test("tools are private", () => {
  const scripts = { types: "tsc", test: "vitest run --root ../.. tools/bench/" };
  const changes = { name: "@kvs/bench-tool", private: undefined, scripts };

  expect(check(changes, ROOT, "tools/bench")).toEqual([
    "tools/bench/package.json:2 is not published: it must be private",
  ]);
});

test("the root is the package kvsdb, has the packages' version, and pins pnpm", () => {
  expect(check({}, { name: "x", version: "0.2.0", packageManager: "pnpm" })).toEqual([
    'package.json:2 "name" must be "kvsdb"',
    'package.json:3 "version" must be "0.1.0"',
    "package.json:4 must pin one version of pnpm",
  ]);
});

test("turbo is kept from the root's scripts, which start it", () => {
  const tree = treeOf({
    "package.json": JSON.stringify(ROOT),
    "pnpm-workspace.yaml": 'packages:\n  - "."\n  - "packages/*"\n',
  });

  expect(shown(checkManifests(tree))).toEqual([
    'package.json:1 pnpm-workspace.yaml lists ".": turbo would run scripts that run turbo',
  ]);
});

test("the root names what goes into its bundle, in versions that npm understands, and nothing else", () => {
  const root = {
    ...ROOT,
    dependencies: {},
    devDependencies: { rolldown: "catalog:", "@kvs/env": "0.1.0" },
  };

  expect(check({ dependencies: { ws: "catalog:" } }, root)).toEqual([
    'package.json:5 all is in the bundle: no "dependencies"',
    'package.json:6 "ws" goes into the bundle: "ws": "1.0.0"',
    'package.json:7 "rolldown" must be "2.0.0" as in the catalog, not "catalog:"',
    'package.json:8 "@kvs/env" does not go into the bundle: tools belong to tools/tidy',
  ]);
});

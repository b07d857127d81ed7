import { expect, test } from "vitest";
import { checkExports } from "../src/check-exports.ts";
import { manifestOf, shown, treeOf } from "./tree.ts";

const SOURCE = `
  export interface Base {}
  export interface Options extends Base { readonly unit: typeof UNIT }
  export const UNIT = 1;
  export class Buffered {}
  export class Log {
    #buffer: Buffered = new Buffered();
    constructor(options: Options) { flush(); }
  }
  export function openLog(): Log { return new Log({ unit: UNIT }); }
  export function flush(): void {}
  export type LogErrorCode = "LOG_FULL";`;
const README = "# @kvs/wal\n\n`openLog(path)` opens a log.";

/** Built from parts, so that the check of layers does not take these lines for imports. */
function statement(keyword: "import" | "export", names: string, specifier: string): string {
  return `${keyword} { ${names} } from "${specifier}";`;
}

function check(
  names: { readonly public: string; readonly internal?: string },
  files: Readonly<Record<string, string>> = {},
): string[] {
  const exports = { ".": "./src/index.ts", "./internal": "./src/internal.ts" };
  const tree = treeOf({
    "packages/wal/package.json": manifestOf("wal", { exports }),
    "packages/wal/README.md": README,
    "packages/wal/src/log.ts": SOURCE,
    "packages/wal/src/index.ts": statement("export", names.public, "./log.ts"),
    "packages/wal/src/internal.ts": statement("export", names.internal ?? "", "./log.ts"),
    "packages/txn/package.json": manifestOf("txn", { exports: {} }),
    ...files,
  });
  return shown(checkExports(tree));
}

function namesIn(findings: readonly string[]): string[] {
  return findings.map((finding) => finding.split(" ")[1]!);
}

test("a documented name, the names in its signature and a type of error codes may be public", () => {
  expect(check({ public: "openLog, Log, Options, Base, UNIT, LogErrorCode" })).toEqual([]);
});

test("a name that only a function body or a private field uses may not be public", () => {
  const findings = check({ public: "openLog, flush, Buffered" });

  expect(namesIn(findings)).toEqual(["flush", "Buffered"]);
  expect(findings[0]).toBe(
    'packages/wal/src/index.ts:1 flush is public, but no user document or public signature has it: document it, or move it to "@kvs/wal/internal" if another project needs it, or remove it here',
  );
});

test.for([
  ["examples/outbox/main.ts", statement("import", "flush as sync", "@kvs/wal"), []],
  ["docs/log.md", "`flush` of `@kvs/wal` syncs.", []],
  ["docs/api.md", "`flush` is an option.", ["flush"]],
  ["docs/log.md", "`log.flush` of `@kvs/wal` syncs.", ["flush"]],
  ["docs/decisions/0001-log.md", "`flush` of `@kvs/wal` syncs.", ["flush"]],
] as const)("if %s has %j, the undocumented exports are %j", ([file, text, undocumented]) => {
  expect(namesIn(check({ public: "openLog, flush" }, { [file]: text }))).toEqual(undocumented);
});

test("kvsdb must export the types of its results, of their members and of the arguments of callbacks", () => {
  const source = `
    interface Base { readonly part: Part }
    export interface Part {}
    export interface Result extends Base { read(input: Input): Promise<Row[]> }
    export interface Row {}
    export interface Input { readonly onProgress: (progress: Progress) => Reply }
    export interface Progress {}
    export interface Reply {}
    export interface Fallback {}
    export function open<T = Fallback>(): Result | T { return undefined as never; }`;
  const findings = check(
    { public: "openLog" },
    {
      "apps/kvsdb/package.json": manifestOf("kvsdb-app", { exports: { ".": "./src/index.ts" } }),
      "apps/kvsdb/src/index.ts": statement("export", "open, Result", "./open.ts"),
      "apps/kvsdb/src/open.ts": source,
    },
  );

  const names = findings.map(
    (finding) => /#(\w+), which a program cannot name/u.exec(finding)?.[1],
  );
  expect(new Set(names)).toEqual(new Set(["Fallback", "Part", "Progress", "Row"]));
});

test("the README of another package documents a name, unless the name is a single word", () => {
  const files = {
    "packages/txn/README.md": "It calls `flush` and `openLog`.",
    "packages/wal/README.md": "",
  };

  expect(namesIn(check({ public: "openLog, flush" }, files))).toEqual(["flush"]);
});

test.for([
  [".", []],
  ["./wal", ["flush"]],
] as const)("if kvsdb has a name in %j, the undocumented exports are %j", ([entry, names]) => {
  const files = {
    "apps/kvsdb/package.json": manifestOf("kvsdb-app", { exports: { [entry]: "./src/entry.ts" } }),
    "apps/kvsdb/src/entry.ts": statement("export", "flush", "@kvs/wal"),
  };

  expect(namesIn(check({ public: "openLog, flush" }, files))).toEqual(names);
});

test("an internal name must be used by another project, and not only by its package's tests", () => {
  const names = { public: "openLog", internal: "flush" };
  const use = statement("import", "flush", "@kvs/wal/internal");

  expect(check(names, { "packages/txn/src/store.ts": use })).toEqual([]);
  expect(check(names, { "packages/wal/test/log.test.ts": use })).toEqual([
    "packages/wal/src/internal.ts:1 flush is used by no other project: remove it here, and let tests import its file",
  ]);
});

test("a documented name may not be internal", () => {
  const use = statement("import", "openLog", "@kvs/wal/internal");

  expect(check({ public: "", internal: "openLog" }, { "packages/txn/src/a.ts": use })).toEqual([
    "packages/wal/src/internal.ts:1 openLog is internal, but a user document shows it: make it public, or reword that",
  ]);
});

test("an example may import only what the entry point exports", () => {
  const example = `# Log\n\n${statement("import", "openLog, type Log", "@kvs/wal")}`;

  expect(check({ public: "openLog" }, { "docs/log.md": example })).toEqual([
    'docs/log.md:3 Log is no public export of "@kvs/wal": export it, or correct the example',
  ]);
});

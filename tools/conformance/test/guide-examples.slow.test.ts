/** The examples of the manual compile as they would in a reader's project under `strict`. */
import { spawnSync } from "node:child_process";
import { globSync, readFileSync } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { bundled } from "@kvs/server-app/testing";
import { beforeAll, expect, test } from "vitest";
import { API_PAGES } from "../src/api-page.ts";

const ROOT = join(import.meta.dirname, "../../..");
const EXAMPLES = /^```tsx?\n(.*?)^```$/gms;
const IMPORTS = /^import [^;]*;/gm;
/** Without a build, the sources stand in for the declarations. They have settings of their own, under which the lint checks them. */
const OF_SOURCES = /^(?:\.\.\/)+(?:packages|apps)\/[\w-]+\/(?:src|wiring)\//;

/** The examples of the API reference are programs of their own, which api-page.slow.test.ts compiles. */
const PAGES = globSync(["README.md", "docs/*.md", "docs/layers/*.md", "docs/operating/*.md"], {
  cwd: ROOT,
})
  .map((page) => page.replaceAll("\\", "/"))
  .filter((page) => !API_PAGES.includes(page) && examplesOf(page).length > 0)
  .filter((page) => page !== "docs/tutorial.md") // its own test compiles its files
  .toSorted();

/** What the text of a page takes for granted, beside an open database `db`. */
const GIVEN: Readonly<Record<string, string>> = {
  "docs/aggregation.md": `${collections("orders", "readings", "books")}
    declare const question: string, embedding: number[];`,
  "docs/changes.md": `${collections("orders")}
    declare let savedToken: string | undefined;
    declare function ship(order: unknown): Promise<void>;`,
  "docs/indexes.md": collections("users", "products", "sessions"),
  "docs/layers/raft.md": `import { openService, type Service, type ServiceMachine } from "kvsdb/raft";
    declare const self: number, members: Record<number, string>, counters: Map<string, number>;
    declare const service: Service, machine: ServiceMachine;`,
  "docs/live-queries.md": `type Task = { _id: string; owner: string; due: Date };
    declare function TaskRow(properties: { task: Task }): null;`,
  "docs/plans.md": collections("cities", "readings", "issues"),
  "docs/query-language.md": collections("people", "items"),
  "docs/updates.md": collections("pages"),
};

/** The compiler's complaints, by page. */
const complaints = new Map<string, { readonly line: string; readonly message: string }[]>();

beforeAll(async () => {
  const folder = await mkdtemp(join(import.meta.dirname, ".scratch-"));
  try {
    const programs = PAGES.map(programOf);
    for (const [at, program] of programs.entries()) {
      await writeFile(join(folder, `${at}.tsx`), program);
      complaints.set(PAGES[at]!, []);
    }
    await writeFile(join(folder, "tsconfig.json"), JSON.stringify(readersConfig()));
    const { stdout } = spawnSync("tsc", ["--pretty", "false"], { cwd: folder, encoding: "utf8" });
    for (const complaint of stdout.split(/\n(?=\S)/).filter((each) => each.trim() !== "")) {
      if (OF_SOURCES.test(complaint)) continue;
      const [, at, line, message] = /^(\d+)\.tsx\((\d+),\d+\): (.*)/s.exec(complaint) ?? [];
      if (message === undefined) throw new Error(complaint);
      const text = programs[Number(at)]!.split("\n")[Number(line) - 1]!.trim();
      complaints.get(PAGES[Number(at)]!)!.push({ line: text, message });
    }
  } finally {
    await rm(folder, { recursive: true });
  }
});

test.each(PAGES)("the examples of %s compile", (page) => {
  expect(complaints.get(page)).toEqual([]);
});

/** A page as one program. Each example is a block inside the one before it, so it sees their names and may declare them again. */
function programOf(page: string): string {
  const examples = examplesOf(page);
  const imports = new Set(
    examples.flatMap((example) => example.match(IMPORTS) ?? []).flatMap(byName),
  );
  const blocks = examples.map(
    (example) => `{\n${example.replaceAll(IMPORTS, "").replaceAll(/^export /gm, "")}`,
  );
  const given = `declare const db: import("kvsdb").ConnectedDatabase;\n${GIVEN[page] ?? ""}`;
  return [...imports, given, ...blocks, "}".repeat(blocks.length), "export {};"].join("\n");
}

/** One import for each name, so that two examples of a page may import the same name. */
function byName(statement: string): string[] {
  const [, names, source] = /^import \{([^}]*)\} (from .*)$/s.exec(statement) ?? [];
  return (
    names?.match(/\w[\w ]*\w|\w/g)?.map((name) => `import { ${name} } ${source}`) ?? [statement]
  );
}

function examplesOf(page: string): string[] {
  const text = readFileSync(join(ROOT, page), "utf8");
  return Array.from(text.matchAll(EXAMPLES), ([, example]) => example!);
}

function collections(...names: string[]): string {
  return names.map((name) => `const ${name} = db.collection("${name}");`).join("\n");
}

function readersConfig(): object {
  const entryOf = (name: string): string[] => [
    bundled(`types/${name}.d.ts`) ?? join(ROOT, `apps/kvsdb/src/${name}.ts`),
  ];
  const entries = [
    "web",
    "react",
    "tanstack",
    "level",
    "keyv",
    "env",
    "wal",
    "raft",
    "raft/testing",
  ].map((name) => [`kvsdb/${name}`, entryOf(name.replace("/", "-"))]);
  const react = join(ROOT, "apps/kvsdb/node_modules/@types/react");
  return {
    compilerOptions: {
      strict: true,
      noEmit: true,
      target: "es2024",
      lib: ["es2024", "esnext.disposable"],
      module: "esnext",
      moduleResolution: "bundler",
      jsx: "react-jsx",
      types: ["node"],
      skipLibCheck: true,
      allowImportingTsExtensions: true,
      paths: {
        kvsdb: entryOf("index"),
        ...Object.fromEntries(entries),
        "@tanstack/db": [join(ROOT, "apps/kvsdb/node_modules/@tanstack/db")],
        "react/*": [`${react}/*`],
      },
    },
  };
}

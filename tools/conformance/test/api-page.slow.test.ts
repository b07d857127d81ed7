import { spawnSync } from "node:child_process";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import {
  type ApiCall,
  readApiCalls,
  readApiExamples,
  readApiReference,
  withSources,
} from "../src/api-page.ts";

/** What calls begin with on the page, and what they are calls of. */
const OWNERS: Readonly<Record<string, string>> = {
  db: "ConnectedDatabase",
  "db.kv": "KeyValue",
  collection: "Collection<object>",
  cursor: "Cursor<object>",
  tx: "Transaction",
  cluster: "Cluster",
  operations: "Operations",
  users: "Users",
  tenants: "Tenants",
};

/** Types that tell the names in options and in results. */
const NAMES = `
import type * as kvs from "kvsdb";

type Plain = string | number | boolean | bigint | null | undefined | Uint8Array | Opaque;
/** What programs pass on, or leave to the nodes. */
type Opaque = kvs.Savepoint | NonNullable<kvs.ClusterStatus["founding"]>;

/** Names of the arguments that may be left out member by member: options. */
type Options<F> = F extends (...all: infer A) => unknown ? Weak<A[0]> | Weak<A[1]> | Weak<A[2]> : never;
type Weak<T> = T extends Plain | readonly unknown[] | ((...all: never) => unknown)
  ? never : {} extends T ? Named<keyof T> : never;
/** Without the names of a record, which the program chooses. */
type Named<K> = K extends string ? ({} extends Record<K, 1> ? never : K) : never;

/** Names in what a call returns, at any depth; objects with methods have sections of their own. */
type Results<F> = F extends (...all: never) => infer R ? Fields<Awaited<R>> : never;
type Fields<T> = T extends Plain ? never
  : T extends readonly (infer E)[] ? Fields<E>
  : T extends AsyncIterable<infer E> ? Fields<E>
  : T extends { [Name in keyof T]: unknown }
    ? Extract<T[keyof T], (...all: never) => unknown> extends never
      ? Named<keyof T> | { [Name in keyof T]-?: Fields<T[Name]> }[keyof T] : never
  : never;

declare function none<T extends never>(): T;
`;

/** The compiler's complaints about what stands on the page and is not there, and the reverse. */
function questions(calls: readonly ApiCall[]): string[] {
  const lines: string[] = [];
  const ask = (what: string, left: string, names: readonly string[]): void => {
    lines.push(`none<Exclude<${left}, ${union(names)}>>(); // ${what}`);
  };
  for (const [owner, type] of Object.entries(OWNERS)) {
    const names = calls.flatMap(({ name }) =>
      name.slice(0, name.lastIndexOf(".")) === owner ? [name.slice(owner.length + 1)] : [],
    );
    ask(`calls of ${owner} that have no section`, `keyof kvs.${type} & string`, names);
    lines.push(`none<Exclude<${union(names)}, keyof kvs.${type}>>(); // no calls of ${owner}`);
  }
  const described = calls.flatMap(({ words }) => [...words]);
  ask("exports that the page does not name", "keyof typeof kvs", [...new Set(described)]);
  for (const { name, options, optionsElsewhere, words } of calls) {
    const at = name.lastIndexOf(".");
    const owner = OWNERS[name.slice(0, at)];
    const call = at < 0 ? `typeof kvs.${name}` : `kvs.${owner}["${name.slice(at + 1)}"]`;
    ask(`options that ${name} lacks`, `Options<${call}>`, [...options, ...optionsElsewhere]);
    lines.push(`none<Exclude<${union(options)}, Options<${call}>>>(); // no options of ${name}`);
    ask(`results that ${name} does not explain`, `Results<${call}>`, [...words]);
  }
  return lines;
}

function union(names: readonly string[]): string {
  return names.map((name) => JSON.stringify(name)).join(" | ") || "never";
}

test("the API reference has every call, option and result, and its examples compile", async () => {
  const calls = await readApiCalls();
  const examples = await readApiExamples();
  expect(calls.length).toBeGreaterThan(40);
  const folder = await mkdtemp(join(import.meta.dirname, ".scratch-"));
  try {
    const compilerOptions = { noUnusedLocals: false, rewriteRelativeImportExtensions: false };
    const config = { extends: "../tsconfig.json", compilerOptions, include: ["*.ts"] };
    await writeFile(join(folder, "tsconfig.json"), JSON.stringify(config));
    const page = `${NAMES}\n${questions(calls).join("\n")}\n`;
    await writeFile(join(folder, "page.ts"), withSources(page));
    for (const [position, { source }] of examples.entries()) {
      const file = join(folder, `example-${position}.ts`);
      await writeFile(file, withSources(source));
    }
    const { stdout } = spawnSync("tsc", ["-p", folder, "--pretty", "false"], { encoding: "utf8" });
    // A complaint about a question says what was asked.
    const lines = page.split("\n");
    const complaints = stdout.replaceAll(/^.*page\.ts\((\d+),\d+\)/gm, (_, line: string) => {
      return lines[Number(line) - 1]!.split("// ")[1] ?? "page.ts";
    });
    expect(complaints).toBe("");
  } finally {
    await rm(folder, { recursive: true });
  }
});

test("the API reference names no error code that there is not", async () => {
  const docs = join(import.meta.dirname, "../../../docs");
  const [page, errors] = await Promise.all([
    readApiReference(),
    readFile(join(docs, "errors.md"), "utf8"),
  ]);
  const known = new Set(Array.from(errors.matchAll(/^\| `(\w+)`/gm), ([, code]) => code));
  const named = Array.from(page.matchAll(/`([A-Z]+_[A-Z_]+)`/g), ([, code]) => code!);
  expect(named.length).toBeGreaterThan(20);
  expect(named.filter((code) => !known.has(code))).toEqual([]);
});

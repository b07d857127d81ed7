/** A property that web.js shortens must never reach a program or the wire. The sources say which ones do. */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { parseSync } from "rolldown/utils";
import { expect, test } from "vitest";

// oxlint-disable-next-line typescript/no-explicit-any -- a node of any type of the syntax tree
type Node = Readonly<Record<string, any>>;

const ROOT = join(import.meta.dirname, "../../..");
const LIST = pathToFileURL(join(ROOT, "apps/kvsdb/web-inner-names.mjs")).href;
const { INNER_NAMES } = (await import(LIST)) as { INNER_NAMES: readonly string[] };

function parse(file: string): Node {
  return parseSync(file, readFileSync(join(ROOT, file), "utf8")).program;
}

const PROGRAMS = globSync("packages/{env,codec,protocol,client}/{src,wiring/web}/**/*.ts", {
  cwd: ROOT,
}).map(parse);

/** @param enters Whether to look into a node. */
function* nodesIn(node: unknown, enters: (node: Node) => boolean = () => true): Generator<Node> {
  if (typeof node !== "object" || node === null || !enters(node)) return;
  if ("type" in node) yield node;
  for (const part of Object.values(node)) yield* nodesIn(part, enters);
}

function nameOf(key: Node | undefined): string {
  return String(key?.["name"] ?? key?.["value"]);
}

/** Leaves out what a declaration file leaves out: code, and private members. */
function isDeclared(node: Node): boolean {
  return node["type"] !== "BlockStatement" && node["key"]?.type !== "PrivateIdentifier";
}

/** The members of all types that the exports of `kvsdb/web` lead to. A name stands for all declarations that have it. */
function publishedMembers(): Set<string> {
  const declarations = Map.groupBy(
    PROGRAMS.flatMap(({ body }) => body.map((each: Node) => each["declaration"] ?? each) as Node[]),
    ({ id }) => id?.name as string | undefined,
  );
  const exports = [...nodesIn(parse("apps/kvsdb/src/web.ts"))];
  const reached = new Set(exports.flatMap(({ exported }) => (exported ? [nameOf(exported)] : [])));
  const members = new Set<string>();
  for (const name of reached) {
    const nodes = [...nodesIn(declarations.get(name), isDeclared)];
    const parameters = nodes.filter(({ type }) => type === "TSTypeParameter");
    const isOwn = (named: Node): boolean =>
      parameters.some((each) => each["name"].name === named["name"]);
    for (const node of nodes) {
      const { key, typeName, superClass, expression, exprName } = node;
      if (key !== undefined) members.add(nameOf(key));
      for (const named of [typeName, superClass, expression, exprName])
        if (named?.type === "Identifier" && !isOwn(named)) reached.add(named.name);
    }
  }
  return members;
}

const TAKE_FOREIGN_OBJECTS = /^(?:codecError|objectSchema|object|MessageSchema|KnownOptions)$/;

/** The parts of a node that are details of an error, options, or messages of the wire. */
function foreignParts({ key, id, value, init, callee, arguments: given }: Node): Node[] {
  if (nameOf(key ?? id) === "details") return [value ?? init];
  if (nameOf(init?.property) === "details") return [id];
  return TAKE_FOREIGN_OBJECTS.test(nameOf(callee?.property ?? callee)) ? given : [];
}

function foreignMembers(): Set<string> {
  const members = new Set<string>();
  for (const node of nodesIn(PROGRAMS)) {
    const { object, property } = node;
    if (nameOf(object?.property ?? object) === "details") members.add(nameOf(property));
    for (const part of nodesIn(foreignParts(node)))
      if (part["type"] === "Property") members.add(nameOf(part["key"]));
  }
  return members;
}

test("no shortened property is a member of a type that the web client publishes", () => {
  const members = publishedMembers();

  expect([...members]).toEqual(expect.arrayContaining(["maxStalenessMs", "hits", "toHexString"]));
  expect(INNER_NAMES.filter((name) => members.has(name))).toEqual([]);
});

test("no shortened property is a detail of an error, an option, or a member of a message", () => {
  const members = foreignMembers();

  expect([...members]).toEqual(
    expect.arrayContaining(["neededBytes", "retryAfterMs", "holder", "hasSessions", "ttlMs"]),
  );
  expect(INNER_NAMES.filter((name) => members.has(name))).toEqual([]);
});

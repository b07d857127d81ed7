/**
 * Builds web.js, the client for browsers, as one minified file. It may have 64,000 bytes after gzip, and the sources as they
 * are give 95,000. So the build leaves out what no web client needs:
 *
 * 1. src/web/ has small substitutes for zod and msgpackr, and for some of our own classes and functions.
 * 2. The table of requests loses the rows of administration, and the members of each row that only a server reads. The
 *    formats of answers lose their `write`.
 * 3. Inner classes lose the methods that nothing calls, and asserts lose their texts. Those that check a table at the start go.
 * 4. Members of enumerations, such as `Token.MAP`, become their numbers.
 * 5. Constants that nothing uses are dropped even if a call makes them, since our modules do nothing when they are loaded.
 * 6. The stack that a call records in Bun is left out: see caller-stack.ts of @kvs/protocol. So is the hook for
 *    `util.inspect` of Node.js.
 *
 * The minifier also shortens the properties that web-inner-names.mjs lists.
 *
 * tools/conformance holds the size, and runs its cases on the result.
 */
import { readFileSync } from "node:fs";
import { join, relative, sep } from "node:path";
import { rolldown } from "rolldown";
import { Visitor, parseSync } from "rolldown/utils";
import { bundleOptions, root, sources } from "./bundling.mjs";
import { INNER_NAMES } from "./web-inner-names.mjs";

const here = join(root, "apps", "kvsdb", "src");

const PLAIN_VERSIONS = join(here, "web", "plain-versions.ts");
const LIBRARIES = new Map([
  ["zod/mini", join(here, "web", "zod-subset.ts")],
  ["msgpackr/pack", PLAIN_VERSIONS],
]);
const REPLACED = new Set(
  readFileSync(PLAIN_VERSIONS, "utf8").match(/(?<=^export (?:class|const|function) )\w+/gm),
);
/** The members of a `RequestRow` that a client reads. */
const CLIENT_MEMBERS = new Set(["code", "name", "isWrite", "scope", "fields", "write", "answer"]);
/** The tables whose rows `Database` sends. Of all others, a client needs only the row `clusterStatus`. */
const DATA_TABLES =
  /^(?:KEY|DOCUMENT|QUERY|MODIFY|AGGREGATE|SEARCH|INDEX|SCHEMA|CATALOG|CHANGE|LIVE|TRANSACTION|STORE)_ROWS$/;

/** Classes that no program sees, or only through an interface that has none of their methods. */
const INNER_CLASSES = /^(?:ByteSlabs|ByteWriter|CheckedDecoder|Channel|Frame(?:Reader|Writer))$/;

/** Returns the file's `code`, and the `moduleIds` that went into it. */
export async function bundleWeb() {
  const numbers = new Map();
  const draft = await bundle({ numbers, isCalled: () => true });
  const words = new Set(draft.code.match(/(?<=\.)\w+|\w+(?=[:,}])/g));
  const mangleProps = { include: new RegExp(`^(?:${INNER_NAMES.join("|")})$`) };
  const final = await bundle({ numbers, isCalled: (method) => words.has(method) }, mangleProps);
  if (final.code.includes("(void 0)("))
    throw new Error("an answer uses a function of zod that apps/kvsdb/src/web/zod-subset.ts lacks");
  return final;
}

/**
 * @param known `isCalled` says whether a method of that name may be called. `numbers` has the members of enumerations, and
 *   gets those that this run meets.
 * @param mangleProps The draft keeps all names, because it tells which methods are called.
 */
async function bundle(known, mangleProps) {
  const build = await rolldown({
    input: join(here, "web.ts"),
    platform: "browser",
    transform: {
      target: "es2024",
      define: { ...bundleOptions.transform.define, Bun: "undefined" },
    },
    treeshake: { moduleSideEffects: false, propertyReadSideEffects: false },
    optimization: { inlineConst: { mode: "all", pass: 3 } },
    plugins: [{ name: "web", resolveId, transform: (code, file) => trim(code, file, known) }],
    onLog(level, log) {
      // A schema that is dropped may use more of zod than the substitute has. `bundleWeb` finds one that stays.
      if (log.code !== "IMPORT_IS_UNDEFINED") bundleOptions.onLog(level, log);
    },
  });
  const treeshake = { propertyReadSideEffects: false, unknownGlobalSideEffects: false };
  const minify = { compress: { treeshake }, mangle: true, codegen: true, mangleProps };
  return (await build.generate({ minify, comments: false, codeSplitting: false })).output[0];
}

function resolveId(specifier) {
  return LIBRARIES.get(specifier) ?? sources.get(specifier);
}

function trim(code, file, { isCalled, numbers }) {
  const path = relative(root, file).replaceAll(sep, "/");
  if (!/^packages\/\w+\/src\//.test(path)) return null;
  const { program } = parseSync(file, code);
  const edits = program.body.flatMap((statement) => trimStatement(statement, isCalled));
  const visitor = new Visitor({
    StaticBlock(block) {
      if (code.slice(block.start, block.end).includes("nodejs.util.inspect")) edits.push(block);
    },
    ObjectExpression: (object) => edits.push(...trimAnswerFormat(object)),
    VariableDeclarator: (declarator) => noteNumbers(declarator, numbers),
    MemberExpression({ object, property, computed, start, end }) {
      const text = computed ? undefined : numbers.get(`${object.name}.${property.name}`);
      if (text !== undefined) edits.push({ start, end, text });
    },
    CallExpression({ callee, arguments: [condition, text] }) {
      if (callee.name === "assert") edits.push({ start: condition.end, end: text.end });
    },
  });
  visitor.visit(program);
  return applyEdits(code, edits);
}

function trimStatement(statement, isCalled) {
  const { type, id, body, declarations = [] } = statement.declaration ?? statement;
  if (statement.type === "ExportNamedDeclaration" && REPLACED.has(id?.name)) {
    const text = `export { ${id.name} } from ${JSON.stringify(PLAIN_VERSIONS)};`;
    return [{ start: statement.start, end: statement.end, text }];
  }
  if (statement.expression?.callee?.name === "assert") return [statement];
  if (type === "ClassDeclaration" && INNER_CLASSES.test(id.name))
    return body.body.filter((member) => isNamedMethod(member) && !isCalled(member.key.name));
  return declarations.flatMap(({ id: { name = "" }, init }) =>
    name.endsWith("_ROWS") && init.type === "ObjectExpression"
      ? trimTable(name, init)
      : markPure(init),
  );
}

/** An enumeration is an object `as const` with a name like that of a type. */
function noteNumbers({ id, init }, numbers) {
  if (!/^[A-Z][a-z]/.test(id.name) || init?.typeAnnotation?.typeName?.name !== "const") return;
  for (const { key, value } of init.expression.properties ?? []) {
    if (typeof value?.value !== "number") continue;
    const name = `${id.name}.${key.name}`;
    if ((numbers.get(name) ?? value.raw) !== value.raw) throw new Error(`${name} has two meanings`);
    numbers.set(name, value.raw);
  }
}

function isNamedMethod({ kind, key }) {
  return (kind === "method" || kind === "get") && key.type === "Identifier";
}

function trimTable(name, table) {
  return table.properties.flatMap((row) => {
    if (!DATA_TABLES.test(name) && row.key?.name !== "clusterStatus") return cut(table, row);
    const { value } = row;
    if (value?.type !== "ObjectExpression") return [];
    const unused = value.properties.filter((member) =>
      member.type === "SpreadElement"
        ? member.argument.callee?.name === "inSteps"
        : !CLIENT_MEMBERS.has(member.key.name),
    );
    return unused.map((member) => cut(value, member));
  });
}

/** An `AnswerFormat` or `ItemFormat` is an object with `type`, `write` and `read`. */
function trimAnswerFormat(object) {
  const [type, read, write] = ["type", "read", "write"].map((name) =>
    object.properties.find(({ key }) => key?.name === name),
  );
  const isFormat = ["value", "batches"].includes(type?.value.value) && read && write;
  return isFormat ? [cut(object, write)] : [];
}

/** Marks the calls that an expression makes when it is evaluated. Those within its functions stay as they are. */
function markPure(node) {
  if (typeof node !== "object" || node === null || /Function|Class/.test(node.type)) return [];
  const isCall = node.type === "CallExpression" || node.type === "NewExpression";
  const own = isCall ? [{ start: node.start, end: node.start, text: "/* @__PURE__ */ " }] : [];
  return [...own, ...Object.values(node).flatMap(markPure)];
}

/** Removes a member of an object, with its comma. */
function cut({ properties, end }, member) {
  const next = properties[properties.indexOf(member) + 1];
  return { start: member.start, end: next?.start ?? end - 1 };
}

/** Each edit replaces a range by its `text`, or removes it. Edits within such a range are left out. */
function applyEdits(code, edits) {
  let result = "";
  let at = 0;
  for (const { start, end, text = "" } of edits.toSorted((one, other) => one.start - other.start)) {
    if (start < at) continue;
    result += code.slice(at, start) + text;
    at = end;
  }
  return result + code.slice(at);
}

"use strict";
/**
 * Runs the package's ES modules as scripts, because Node.js lets a library save the bytecode only
 * of a script. `chunks.mjs` gives each chunk three parts, so that only two short ones are rewritten:
 *
 *     import { a as b } from "./x.js";      (function ($load) { const { a: b } = $load("./x.js");
 *     // body                               // body
 *     …                                     …
 *     export { c as d };                    return { d: c }; })
 *
 * Every line keeps its number. The build checks that no export is assigned later, and that no
 * chunks import each other, so copying an export once equals importing it.
 */
const { readFileSync } = require("node:fs");
const path = require("node:path");
const { pathToFileURL } = require("node:url");
const { compileScript } = require("./cached-script.cjs");

const BODY_MARK = "\n// body\n";
const EXPORT_MARK = "\nexport ";
/** By then a program has called the functions that its start needs. */
const SAVE_DELAY_MS = 2000;

exports.BODY_MARK = BODY_MARK;
exports.asFunction = asFunction;

/** The exports of each module, by its specifier. */
const modules = new Map();
/** The lazy chunks that were read, but have not run. */
const unrun = new Map();
/** The functions that write the bytecode which was missing. */
const saves = [];

/**
 * Returns the exports of a chunk, and first runs it and its imports if necessary.
 *
 * @param shared Modules that Node.js has loaded, by their specifiers. They are not run again, so
 *   that all entry points have the same classes of errors and values.
 */
exports.loadChunk = function loadChunk(specifier, shared) {
  for (const [name, exported] of Object.entries(shared)) modules.set(name, exported);
  return load(specifier);
};

function load(specifier) {
  if (!modules.has(specifier))
    modules.set(specifier, process.getBuiltinModule(specifier) ?? runChunk(specifier));
  return modules.get(specifier);
}

/**
 * Returns a stand-in for a function or class of a lazy chunk. Its first use runs the chunk, and
 * passes the real export to `rebind`, so that later uses cost nothing.
 */
function loadLazily(specifier, name, rebind) {
  // It is read now, because an upgrade may replace the files while the program runs.
  if (!modules.has(specifier) && !unrun.has(specifier))
    unrun.set(specifier, readFileSync(path.join(__dirname, specifier)));
  const real = () => rebind(load(specifier)[name]);
  return new Proxy(function standIn() {}, {
    apply: (_target, self, values) => Reflect.apply(real(), self, values),
    construct: (_target, values) => Reflect.construct(real(), values),
    get: (_target, member) => real()[member],
  });
}

function runChunk(specifier) {
  const file = path.join(__dirname, specifier);
  const chunk = unrun.get(specifier) ?? readFileSync(file);
  unrun.delete(specifier);
  const url = pathToFileURL(file).href;
  const name = path.basename(file, ".js");
  const { run, save } = compileScript(asFunction(chunk), url, name);
  if (save !== undefined) saveLater(save);
  return run(load, loadLazily, { url, dirname: __dirname });
}

/** Turns the UTF-8 of a chunk into that of a function, which returns the chunk's exports. */
function asFunction(chunk) {
  const bodyStart = chunk.indexOf(BODY_MARK);
  const bodyEnd = chunk.lastIndexOf(EXPORT_MARK);
  const imports = chunk
    .toString("utf8", 0, bodyStart)
    .replaceAll(/^import (?:(.*) from )?(".*");$/gm, (_line, names, from) => asLoad(names, from))
    .replaceAll("=> import(", "=> $load(")
    .replaceAll("import.meta.", "$meta.");
  const exported = chunk
    .toString("utf8", bodyEnd + EXPORT_MARK.length)
    .replaceAll(/([\w$]+) as ([\w$]+)/g, "$2: $1");
  return Buffer.concat([
    Buffer.from(`(function ($load, $loadLazily, $meta) { "use strict"; ${imports}`),
    chunk.subarray(bodyStart, bodyEnd),
    Buffer.from(`\nreturn ${exported}\n})`),
  ]);
}

/** Only Node's modules have a default import here, and it is the module itself. */
function asLoad(names, from) {
  if (names === undefined) return `$load(${from});`;
  if (!from.startsWith('"./lazy-'))
    return `const ${names.replace("* as ", "").replaceAll(" as ", ": ")} = $load(${from});`;
  const bindings = names
    .slice(2, -2)
    .split(", ")
    .map((item) => {
      const [name, local = name] = item.split(" as ");
      return `${local} = $loadLazily(${from}, "${name}", ($real) => (${local} = $real))`;
    });
  return `let ${bindings.join(", ")};`;
}

function saveLater(save) {
  if (saves.push(save) > 1) return;
  process.once("exit", saveAll);
  load("node:timers").setTimeout(saveAll, SAVE_DELAY_MS).unref();
}

function saveAll() {
  process.off("exit", saveAll);
  for (const save of saves.splice(0)) save();
}

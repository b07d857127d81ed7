"use strict";
/**
 * Compiles scripts with the bytecode of an earlier run, if there is any.
 *
 * Node's compile cache is a setting of the whole process, which a library must leave alone, and it
 * has only what is compiled when a file is loaded. This cache is written after a start, so it also
 * has the functions that a start calls.
 *
 * 1. The bytecode is in the folder `bytecode` beside the code. Only the owner of the code's folder
 *    writes it, and a file that another user could have written is ignored.
 * 2. V8 rejects the bytecode of another version or of other flags. But it compares only the length
 *    of the source, and it runs damaged bytecode. So a file ends with the CRC-32 of both.
 */
const { isAscii } = require("node:buffer");
const fs = require("node:fs");
const path = require("node:path");
const { cachedDataVersionTag } = require("node:v8");
const { Script } = require("node:vm");
const { crc32 } = require("node:zlib");

const FOLDER = path.join(__dirname, "bytecode");
const HEAD = "(function (require, exports, __filename, __dirname) {";
const TAIL = "\n})";
const CHECKSUM_BYTES = 4;
const WRITABLE_BY_OTHERS = 0o022;

const owner = fs.statSync(__dirname).uid;
/** Windows has no owners and modes. There the folder inherits the access rights of the code. */
const hasModes = process.geteuid !== undefined;

/**
 * Runs a module of CommonJS, as `bundleScripts` makes it.
 *
 * @param name Names the file of bytecode.
 * @param lazy Modules that a start does not need, and where they are. No hot path may use them.
 * @returns What the bundle exports, and `save`, which writes the bytecode unless it is there.
 */
exports.runScript = function runScript(filename, name, lazy) {
  const { run, save } = compileScript(readAsFunction(filename), filename, name);
  const exported = {};
  run((wanted) => requireLazily(wanted, lazy), exported, filename, path.dirname(filename));
  return { exported, save: () => save?.() };
};

exports.compileScript = compileScript;

/**
 * @param source The UTF-8 of a function expression.
 * @returns That function as `run`, and `save` if the bytecode is missing and may be written.
 */
function compileScript(source, filename, name) {
  const text = source.toString(isAscii(source) ? "latin1" : "utf8");
  if (process.env.NODE_DISABLE_COMPILE_CACHE)
    return { run: new Script(text, { filename }).runInThisContext() };
  const version = `${process.version}-${process.arch}-${cachedDataVersionTag()}`;
  const cache = path.join(FOLDER, `${name}-${version}.cache`);
  const sourceChecksum = crc32(source);
  const script = new Script(text, { filename, cachedData: readCache(cache, sourceChecksum) });
  const run = script.runInThisContext();
  const isOwner = !hasModes || process.geteuid() === owner;
  if (script.cachedDataRejected === false || !isOwner) return { run };
  return { run, save: () => writeCache(cache, script, sourceChecksum) };
}

/** The parts are joined as bytes. If they were joined as strings, V8 would copy the megabytes of the script into its heap. */
function readAsFunction(filename) {
  const file = fs.openSync(filename);
  try {
    const end = HEAD.length + fs.fstatSync(file).size;
    const bytes = Buffer.allocUnsafe(end + TAIL.length);
    for (let at = bytes.write(HEAD); at < end;) {
      const count = fs.readSync(file, bytes, at, end - at, null);
      if (count === 0) throw new Error(`${filename} was shortened while it was read`);
      at += count;
    }
    bytes.write(TAIL, end);
    return bytes;
  } finally {
    fs.closeSync(file);
  }
}

/** The proxy is a prototype, because the bundle copies the own members of a module that it imports whole. */
function requireLazily(name, lazy) {
  if (!lazy.has(name)) return require(name);
  const get = (_target, member) => member !== "__esModule" && require(lazy.get(name))[member];
  return Object.create(new Proxy({}, { get }));
}

function readCache(cache, sourceChecksum) {
  let file;
  try {
    file = fs.openSync(cache);
    if (!isProtected(fs.fstatSync(file))) return undefined;
    const bytes = fs.readFileSync(file);
    const bytecode = bytes.subarray(0, -CHECKSUM_BYTES);
    const isIntact = crc32(bytecode, sourceChecksum) === bytes.readUInt32LE(bytecode.length);
    return isIntact ? bytecode : undefined;
  } catch {
    return undefined;
  } finally {
    if (file !== undefined) fs.closeSync(file);
  }
}

/** Whether only the owner of the code can write a file or folder. */
function isProtected({ uid, mode }) {
  return !hasModes || (uid === owner && (mode & WRITABLE_BY_OTHERS) === 0);
}

function writeCache(cache, script, sourceChecksum) {
  const partial = `${cache}.${process.pid}-${require("node:worker_threads").threadId}`;
  try {
    fs.mkdirSync(FOLDER, { recursive: true, mode: 0o755 });
    if (!isProtected(fs.lstatSync(FOLDER))) return;
    fs.accessSync(FOLDER, fs.constants.W_OK);
    const bytecode = script.createCachedData();
    const checksum = Buffer.alloc(CHECKSUM_BYTES);
    checksum.writeUInt32LE(crc32(bytecode, sourceChecksum));
    try {
      fs.writeFileSync(partial, Buffer.concat([bytecode, checksum]), { mode: 0o644 });
      fs.renameSync(partial, cache);
    } finally {
      fs.rmSync(partial, { force: true });
    }
  } catch {
    // The folder is read-only or the disk is full, and each start compiles.
  }
}

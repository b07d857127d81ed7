"use strict";
/**
 * Runs a bundle with the bytecode of an earlier run, if there is any.
 *
 * Node's compile cache has only what is compiled when a file is loaded, and hashes the whole text each time. This one is
 * written after a start, so it also has the functions that a start calls. It lies beside the code and not in the temporary
 * folder, where other users could replace it. V8 rejects that of another version or of other flags, but runs damaged
 * bytecode, or ends the process at it. So the file ends with its CRC-32.
 */
const fs = require("node:fs");
const path = require("node:path");
const { cachedDataVersionTag } = require("node:v8");
const { Script } = require("node:vm");
const { threadId } = require("node:worker_threads");
const { crc32 } = require("node:zlib");

const HEAD = "(function (require, exports, __filename, __dirname) {";
const TAIL = "\n})";

/**
 * @param filename Of a module of CommonJS in ASCII, as `bundleScripts` makes it.
 * @param hash Of its text, of which V8 compares only the length.
 * @param lazy Modules that a start does not need, and where they are. No hot path may use them.
 * @returns What the bundle exports, and `save`, which writes the bytecode unless it is there.
 */
exports.runScript = function runScript(filename, hash, lazy) {
  const folder = path.dirname(filename);
  const cache = path.join(
    folder,
    `server-${hash}-${process.version}-${process.arch}-${cachedDataVersionTag()}.cache`,
  );
  const isCached = !process.env.NODE_DISABLE_COMPILE_CACHE;
  const cachedData = isCached ? readCache(cache) : undefined;
  const script = new Script(readAsFunction(filename), { filename, cachedData });
  const exported = {};
  script.runInThisContext()((name) => requireLazily(name, lazy), exported, filename, folder);
  const isSaved = !isCached || script.cachedDataRejected === false;
  return { exported, save: () => void (isSaved || writeCache(cache, script)) };
};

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
    return bytes.toString("latin1");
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

function readCache(cache) {
  try {
    const file = fs.readFileSync(cache);
    const bytecode = file.subarray(0, -4);
    return checksumOf(bytecode).equals(file.subarray(-4)) ? bytecode : undefined;
  } catch {
    return undefined;
  }
}

function checksumOf(bytes) {
  return Buffer.from(Uint32Array.of(crc32(bytes)).buffer);
}

function writeCache(cache, script) {
  const partial = `${cache}.${process.pid}-${threadId}`;
  try {
    fs.accessSync(path.dirname(cache), fs.constants.W_OK);
    const bytecode = script.createCachedData();
    fs.writeFileSync(partial, Buffer.concat([bytecode, checksumOf(bytecode)]));
    fs.renameSync(partial, cache);
  } catch {
    // The folder is read-only, and each start compiles.
  }
}

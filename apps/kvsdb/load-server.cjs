"use strict";
/**
 * `worker.js` of kvsdb-memory-server: runs `server.js`, with the bytecode of an earlier run if there is any.
 *
 * Node's compile cache has only what is compiled when a file is loaded, and hashes the whole text each time. This one is
 * written when the first server stops, so it also has the functions that a start calls. It lies beside the code and not in
 * the temporary folder, where other users could replace it. V8 rejects that of another version or of other flags,
 * but runs damaged bytecode, or ends the process at it. So the file ends with its CRC-32.
 */
const { readFileSync, renameSync, writeFileSync } = require("node:fs");
const path = require("node:path");
const { Script } = require("node:vm");
const { parentPort, threadId } = require("node:worker_threads");
const { crc32 } = require("node:zlib");

const filename = path.join(__dirname, "server.js");
// V8 compares only the length of the text, so the build puts its hash into the name.
const cache = path.join(__dirname, `server-HASH-${process.version}-${process.arch}.cache`);
const isCached = !process.env.NODE_DISABLE_COMPILE_CACHE;

/** Modules that a start does not need, and where they are. No hot path uses them. */
const LAZY = new Map([
  ["re2js", "./re2js.js"],
  ["ws", "./ws.js"],
  ...["node:child_process", "node:https", "node:tls"].map((name) => [name, name]),
]);

/** The proxy is a prototype, because the bundle copies the own members of a module that it imports whole. */
function requireLazily(name) {
  if (!LAZY.has(name)) return require(name);
  const get = (_target, member) => member !== "__esModule" && require(LAZY.get(name))[member];
  return Object.create(new Proxy({}, { get }));
}

function readCache() {
  try {
    const file = readFileSync(cache);
    const bytecode = file.subarray(0, -4);
    return checksumOf(bytecode).equals(file.subarray(-4)) ? bytecode : undefined;
  } catch {
    return undefined;
  }
}

function checksumOf(bytes) {
  return Buffer.from(Uint32Array.of(crc32(bytes)).buffer);
}

function writeCache({ type }) {
  if (type !== "stop") return;
  (parentPort ?? process).off("message", writeCache);
  const partial = `${cache}.${process.pid}-${threadId}`;
  try {
    const bytecode = script.createCachedData();
    writeFileSync(partial, Buffer.concat([bytecode, checksumOf(bytecode)]), { flush: true });
    renameSync(partial, cache);
  } catch {
    // The folder is read-only, and each start compiles.
  }
}

const cachedData = isCached ? readCache() : undefined;
const script = new Script(readFileSync(filename, "latin1"), { filename, cachedData });
if (isCached && script.cachedDataRejected !== false)
  (parentPort ?? process).on("message", writeCache);
script.runInThisContext()(requireLazily, {}, filename, __dirname);

"use strict";
// Loaded before everything else, by versions of Node.js that could not load the rest.
const FIRST_MAJOR = 26;

const { node, bun, deno } = process.versions;
// Bun and Deno name an older Node.js, although they have all that KVS needs.
if (!bun && !deno && Number.parseInt(node, 10) < FIRST_MAJOR) {
  throw asOneLine(`KVS does not run on Node.js ${node}; install Node.js ${FIRST_MAJOR} or newer`);
}

/**
 * An error that ends the process with its message alone. Above others Node.js shows the line that threw: here one of
 * its own, of the loader. It leaves that out for errors that came from `vm`, which has put such a line into `stack`.
 */
function asOneLine(message) {
  let error;
  try {
    // Required only here: a bundle in the format of ES modules has no `require`.
    require("node:vm").runInThisContext("throw new Error()");
  } catch (thrown) {
    error = thrown;
  }
  error.message = message;
  error.stack = message;
  return error;
}

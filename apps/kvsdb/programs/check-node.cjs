"use strict";
// Loaded before everything else, by versions of Node.js that could not load the rest.
const FIRST = [22, 18];

const [major, minor] = process.versions.node.split(".").map(Number);
if (major < FIRST[0] || (major === FIRST[0] && minor < FIRST[1])) {
  const needed = `KVS needs Node.js ${FIRST.join(".")} or newer`;
  throw asOneLine(`${needed}; this is Node.js ${process.versions.node}`);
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

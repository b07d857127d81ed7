"use strict";
/**
 * Messages name our programs as a checkout or a global installation has them: `kvsctl get`, `npm start`. Where they
 * are in a project's `node_modules`, another shell finds them with npx. So what people read is changed on its way out;
 * what programs read, standard output, is not, but for greetings.
 */
const { existsSync } = require("node:fs");
const path = require("node:path");

const GREETING = /^\n(?:KVS is ready at|In another terminal:)/;
const PROGRAM = /(?<![\w./-])(?:kvsctl|kvs-server)(?= [a-z-]|$)/gm;

const prefix = findPrefix();
change(process.stderr, () => true);
change(process.stdout, (text) => GREETING.test(text));

/** What stands before a program's name in a shell that npm did not start. */
function findPrefix() {
  const folders = (process.env.PATH ?? "").split(path.delimiter);
  const others = folders.filter((folder) => !folder.endsWith(path.join("node_modules", ".bin")));
  if (others.some((folder) => existsSync(path.join(folder, "kvsctl")))) return "";
  // npx keeps what it fetched in a folder that only the same command finds again.
  const fetched = /^.*[/\\]_npx[/\\][^/\\]+[/\\]node_modules[/\\]/.exec(__filename);
  return fetched === null ? "npx " : `${fetched[0]}.bin${path.sep}`;
}

function change(stream, isForPeople) {
  const write = stream.write;
  stream.write = function writeNamed(chunk, ...others) {
    const isChanged = typeof chunk === "string" && isForPeople(chunk);
    return write.call(this, isChanged ? withNames(chunk) : chunk, ...others);
  };
}

function withNames(text) {
  return text.replaceAll("npm start", "kvs-server").replaceAll(PROGRAM, (name) => prefix + name);
}

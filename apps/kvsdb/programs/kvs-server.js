#!/usr/bin/env node
// To import CommonJS, Node.js first loads a parser; and this file runs twice, since the server starts anew.
const own = process.getBuiltinModule && process.getBuiltinModule("node:module");
const load = own ? own.createRequire(import.meta.url) : (file) => import(file);
try {
  await load("./check-node.cjs");
} catch (error) {
  console.error(`kvs-server: ${error.message}`);
  process.exit(1);
}
await load("./name-programs.cjs");
await import("./main.js");

#!/usr/bin/env node
try {
  // To import CommonJS, Node.js first loads a parser. This runs twice, since the server starts anew.
  const own = process.getBuiltinModule && process.getBuiltinModule("node:module");
  if (own) own.createRequire(import.meta.url)("./check-node.cjs");
  else await import("./check-node.cjs");
} catch (error) {
  console.error(`kvs-server: ${error.message}`);
  process.exit(1);
}
await import("./main.js");

#!/usr/bin/env node
try {
  await import("./check-node.cjs");
} catch (error) {
  console.error(`kvsctl: ${error.message}`);
  process.exit(1);
}
await import("./name-programs.cjs");
await import("./kvsctl-main.js");

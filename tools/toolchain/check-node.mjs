/** Ends the process with one sentence if this Node.js is too old for KVS. */
try {
  await import("../../apps/kvsdb/programs/check-node.cjs");
} catch (error) {
  console.error(error.message);
  process.exit(1);
}

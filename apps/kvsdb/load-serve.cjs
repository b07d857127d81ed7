"use strict";
/** `serve.cjs` of kvsdb: stands for `serve.ts` of the server, and saves its bytecode after the first start. */
const path = require("node:path");
const { runScript } = require("./cached-script.cjs");

const LAZY = new Map([
  ["re2js", "./re2js.cjs"],
  ...["https", "tls", "node:https", "node:tls", "node:dns/promises"].map((name) => [name, name]),
]);

exports.serve = async function serve() {
  const { exported, save } = runScript(path.join(__dirname, "server.cjs"), "HASH", LAZY);
  await exported.serve();
  save();
};

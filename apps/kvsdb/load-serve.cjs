"use strict";
/** `serve.cjs` of kvsdb: runs the server or the test server from `server.cjs`, and saves the bytecode of each. */
const path = require("node:path");
const { runScript } = require("./cached-script.cjs");

const SCRIPT = path.join(__dirname, "server.cjs");
const LAZY = new Map(
  [
    "./opentelemetry.cjs",
    "./re2js.cjs",
    "https",
    "tls",
    "node:https",
    "node:tls",
    "node:dns/promises",
  ].map((name) => [name, name]),
);

exports.serve = async function serve() {
  const { exported, save } = runScript(SCRIPT, "server", LAZY);
  await exported.serve();
  save();
};

exports.answerCalls = function answerCalls() {
  const port = require("node:worker_threads").parentPort ?? process;
  // Its start calls other functions than that of the server, so it has a file of bytecode of its own.
  const { exported, save } = runScript(SCRIPT, "test-server", LAZY);
  port.on("message", function saveAtStop({ type }) {
    if (type !== "stop") return;
    port.off("message", saveAtStop);
    save();
  });
  exported.answerCalls();
};

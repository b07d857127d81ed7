"use strict";
/** `worker.js` of kvsdb-memory-server: runs `server.js`, and saves its bytecode when the first server stops. */
const path = require("node:path");
const { parentPort } = require("node:worker_threads");
const { runScript } = require("./cached-script.cjs");

const LAZY = new Map([
  ["re2js", "./re2js.js"],
  ["ws", "./ws.js"],
  ...["node:child_process", "node:https", "node:tls"].map((name) => [name, name]),
]);

function saveAtStop({ type }) {
  if (type !== "stop") return;
  (parentPort ?? process).off("message", saveAtStop);
  save();
}

(parentPort ?? process).on("message", saveAtStop);
const { save } = runScript(path.join(__dirname, "server.js"), "test-server", LAZY);

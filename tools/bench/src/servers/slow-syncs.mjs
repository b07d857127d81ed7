/**
 * Loaded into a server with `--import`. Once the file that `SLOW_SYNCS_FILE` names exists, each sync and each write with
 * O_DSYNC completes as many milliseconds late as the file says.
 */
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";

const POLL_MS = 20;
const path = process.env.SLOW_SYNCS_FILE;
let delayMs = 0;
const polling = setInterval(() => {
  if (fs.existsSync(path)) delayMs = Number(fs.readFileSync(path, "utf8"));
  if (delayMs > 0) clearInterval(polling);
}, POLL_MS).unref();

function isSynchronous(descriptor) {
  const [, flags] = /flags:\s*(\d+)/.exec(
    fs.readFileSync(`/proc/self/fdinfo/${descriptor}`, "utf8"),
  );
  return (Number.parseInt(flags, 8) & fs.constants.O_DSYNC) !== 0;
}

for (const name of ["fsync", "fdatasync", "write"]) {
  const original = fs[name];
  fs[name] = (...parameters) => {
    if (delayMs > 0 && (name !== "write" || isSynchronous(parameters[0]))) {
      const callback = parameters.pop();
      parameters.push((...results) => setTimeout(() => callback(...results), delayMs));
    }
    original(...parameters);
  };
}
syncBuiltinESMExports();

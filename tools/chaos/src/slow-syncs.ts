/**
 * Loaded into a server with `--import`. Each sync and each write with O_DSYNC completes as many
 * milliseconds late as the file that `SLOW_SYNCS_FILE` names says. Without that file, none is late.
 */
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";

const POLL_MS = 20;
const path = process.env["SLOW_SYNCS_FILE"]!;
let delayMs = 0;
setInterval(() => {
  if (fs.existsSync(path)) delayMs = Number(fs.readFileSync(path, "utf8"));
}, POLL_MS).unref();

function isSynchronous(descriptor: number): boolean {
  const info = fs.readFileSync(`/proc/self/fdinfo/${descriptor}`, "utf8");
  const flags = /flags:\s*(\d+)/.exec(info)![1]!;
  return (Number.parseInt(flags, 8) & fs.constants.O_DSYNC) !== 0;
}

for (const name of ["fsync", "fdatasync", "write"] as const) {
  const delayed = new Proxy(fs[name], {
    apply(original, self, parameters: unknown[]): unknown {
      if (delayMs > 0 && (name !== "write" || isSynchronous(parameters[0] as number))) {
        const callback = parameters.pop() as (...results: unknown[]) => void;
        parameters.push((...results: unknown[]) => setTimeout(callback, delayMs, ...results));
      }
      return Reflect.apply(original, self, parameters);
    },
  });
  Reflect.set(fs, name, delayed);
}
syncBuiltinESMExports();

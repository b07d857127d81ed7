import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import type { Browser } from "playwright-core";
import { type RunContext } from "../suite.ts";

/** Chromium asks no other host. */
const FLAGS = [
  "--disable-gpu",
  "--disable-background-networking",
  "--disable-component-update",
  "--no-proxy-server",
  "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
];

/**
 * Starts the Chromium that `CHROMIUM_PROGRAM` names, or the one on the path. A quick run takes only the former, because the tests
 * make such a run, and need no program from outside npm.
 *
 * @returns Why there is none, if so.
 */
export async function launchChromium({ isQuick }: RunContext): Promise<Browser | string> {
  const folders = isQuick ? [] : (process.env["PATH"] ?? "").split(delimiter);
  const onPath = folders.map((folder) => join(folder, "chromium")).find((file) => existsSync(file));
  const executablePath = process.env["CHROMIUM_PROGRAM"] ?? onPath;
  if (executablePath === undefined) {
    return isQuick
      ? "a quick run opens Chromium only if CHROMIUM_PROGRAM names it"
      : "chromium is not installed (apt-get install chromium)";
  }
  const { chromium } = await import("playwright-core");
  return chromium.launch({ executablePath, args: FLAGS });
}

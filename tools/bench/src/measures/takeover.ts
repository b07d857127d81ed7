/** How long after `kill -9` of a shared folder's owner a process that had joined it has written again. */
import { type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { builtFile } from "@kvs/chaos-tool/built-package";
import { endChild, startChild } from "../servers/child-process.ts";
import { type Measure } from "../suite.ts";

/** The owner leaves so many puts in its log, which the next one has to recover. */
const OWNER_PUTS = 10_000;

/** Opens the folder, and answers each message when it has made so many puts. */
const SHARER = `
const [library, folder] = process.argv.slice(1);
const db = await (await import(library)).open(folder, { shared: true });
process.on("message", async (count) => {
  await Promise.all(Array.from({ length: count }, (_, key) => db.kv.put(key, "x".repeat(100))));
  process.send("written");
});
process.send("open");
`;

export function takeover(): Measure {
  return {
    id: "live.takeover-ms",
    unit: "ms",
    better: "less",
    run: async (context) => {
      const folder = mkdtempSync(join(context.folder, "shared-"));
      const owner = await startSharer(folder);
      const joined = await startSharer(folder);
      try {
        await write(joined, 1);
        await write(owner, context.operations(OWNER_PUTS));
        const killedMs = performance.now();
        await endChild(owner, "SIGKILL");
        await write(joined, 1);
        return { value: performance.now() - killedMs };
      } finally {
        await Promise.all([endChild(owner, "SIGKILL"), endChild(joined, "SIGKILL")]);
      }
    },
  };
}

async function startSharer(folder: string): Promise<ChildProcess> {
  const library = pathToFileURL(builtFile("index.js")).href;
  const parameters = ["--input-type=module", "--eval", SHARER, library, folder];
  const child = startChild(process.execPath, parameters, {
    stdio: ["ignore", "inherit", "inherit", "ipc"],
  });
  await answerOf(child);
  return child;
}

function write(child: ChildProcess, count: number): Promise<void> {
  child.send(count);
  return answerOf(child);
}

async function answerOf(child: ChildProcess): Promise<void> {
  const [answer] = (await Promise.race([once(child, "message"), once(child, "exit")])) as unknown[];
  if (typeof answer !== "string") throw new Error("a process that shares the folder has ended");
}

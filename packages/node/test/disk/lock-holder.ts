/**
 * A process that takes the lock named by its argument, then does what the lines of its input say, answers each, and
 * waits to be ended:
 *
 *     PATH          takes that lock
 *     copied PATH   reads the file, as who copies it does, and stands still until it is told to go on
 *     make PATH     makes a directory
 */
import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { noTrace } from "@kvs/env/internal";
import { NodeDisk } from "../../src/disk/node-disk.ts";

const path = process.argv[2];
const disk = new NodeDisk("/", noTrace);

async function answer(line: string): Promise<string> {
  const [verb, name] = line.split(" ");
  try {
    if (name === undefined) {
      await disk.lock(line);
      return "locked";
    }
    if (verb === "make") {
      await disk.makeDirectory(name);
      return "made";
    }
    readFileSync(name);
    process.kill(process.pid, "SIGSTOP");
    return "read";
  } catch (error) {
    return error instanceof Error ? error.message : "refused";
  }
}

console.log(path === undefined ? "ready" : await answer(path));
for await (const line of createInterface(process.stdin)) console.log(await answer(line));

/**
 * Runs commands of kvsctl one after the other in this process, each with output, variables, folder and exit
 * code of its own, as if the process were its own, too. Its parent asks by messages.
 */
import { randomUUID } from "node:crypto";
import { Writable } from "node:stream";
import type { HostAnswer, HostRequest } from "./warm-kvsctl.ts";

/** The URL of the program's entry, which runs one command when it is imported. */
const ENTRY = process.argv[2]!;

/** A stream that a command writes to. */
class Written extends Writable {
  text = "";

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.text += chunk.toString();
    done();
  }
}

async function run(request: HostRequest): Promise<HostAnswer> {
  const streams = { stdout: new Written(), stderr: new Written() };
  for (const [name, value] of Object.entries(streams)) {
    Object.defineProperty(process, name, { configurable: true, value });
  }
  process.argv = [process.execPath, "kvsctl", ...request.words];
  process.env = { ...request.variables };
  process.chdir(request.cwd);
  process.exitCode = 0;
  // Under a new URL the entry runs again, while the modules that it imports stay loaded.
  await import(`${ENTRY}?${randomUUID()}`);
  const { exitCode } = process as { readonly exitCode: number };
  process.exitCode = 0;
  return { exitCode, stdout: streams.stdout.text, stderr: streams.stderr.text };
}

process.on("message", (request: HostRequest) => {
  void run(request).then((answer) => process.send!(answer));
});

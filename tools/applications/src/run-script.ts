import { fork } from "node:child_process";
import { once } from "node:events";

/** What `programs/steps.mjs` sends. */
type Message = Step | { readonly isFinished: true };

interface Step {
  readonly name: string;
  readonly problem?: string;
}

/** A script takes seconds; this only ends one that hangs. */
const TIMEOUT_MS: number = 3 * 60_000;
const OUTPUT_SHOWN = 2000;

/** Runs the `script.mjs` of a folder against a server. A script that ends before its last step has one more step, which failed. */
export async function runScript(folder: string, uri: string, isVerbose: boolean): Promise<Step[]> {
  const env = { ...process.env, DATABASE_URL: uri };
  const script = fork("script.mjs", { cwd: folder, env, silent: true, timeout: TIMEOUT_MS });
  const steps: Step[] = [];
  let isFinished = false;
  let output = "";
  script.on("message", (message: Message) => {
    if ("isFinished" in message) isFinished = true;
    else steps.push(message);
    if (isVerbose) console.log(message);
  });
  for (const stream of [script.stdout!, script.stderr!]) {
    stream.setEncoding("utf8").on("data", (text: string) => {
      output = (output + text).slice(-OUTPUT_SHOWN);
      if (isVerbose) process.stdout.write(text);
    });
  }
  const [code, signal] = (await once(script, "close")) as [number | null, string | null];
  const problem = `it ended after ${steps.length} steps, with ${code ?? signal}\n${output}`;
  return isFinished ? steps : [...steps, { name: "the script", problem }];
}

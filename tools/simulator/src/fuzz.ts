/** `pnpm fuzz`: searches all scenarios for new bugs, with new seeds, for a given time. */
import { parseSearchArguments } from "./command-line.ts";
import { JOB_PROGRAM } from "./jobs.ts";
import { scenarios } from "./registry.ts";
import { simulate } from "./simulate.ts";

const stop = new AbortController();
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
  process.once(signal, () => stop.abort());
}
process.exitCode = await simulate(() => parseSearchArguments(process.argv.slice(2), scenarios), {
  print: (text) => process.stdout.write(text),
  warn: (text) => process.stderr.write(text),
  jobProgram: JOB_PROGRAM,
  stop: stop.signal,
});

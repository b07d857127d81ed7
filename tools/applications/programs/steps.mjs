/** What the scripts share. Each tells the runner of its steps, and runs against the server that the runner names. */
import { once } from "node:events";
import { createServer } from "node:net";

/** Of a database that only this script uses. */
export const uri = process.env.DATABASE_URL;
export const database = new URL(uri).pathname.slice(1);

/** How many users work at once. */
export const USERS = 8;

/** Runs one step, and reports whether it threw. Later steps run either way. */
export async function step(name, body) {
  try {
    await body();
    report(name);
  } catch (error) {
    report(name, error);
  }
}

export function report(name, error) {
  const problem = error === undefined ? undefined : String(error?.message ?? error).slice(0, 500);
  process.send({ name, problem });
}

/** Runs the body for each user at once. Waits for all of them, and then throws the first failure. */
export async function everyUser(body) {
  const results = await outcomes(body);
  const failure = results.find(({ status }) => status === "rejected");
  if (failure !== undefined) throw failure.reason;
  return results.map(({ value }) => value);
}

export function outcomes(body) {
  return Promise.allSettled(Array.from({ length: USERS }, (_, user) => body(user)));
}

/** Waits until the condition holds. The runner ends a script that waits for ever. */
export async function until(condition) {
  while (!(await condition())) await new Promise((resolve) => setTimeout(resolve, 50));
}

export async function freePort() {
  const probe = createServer().listen(0, "127.0.0.1");
  await once(probe, "listening");
  const { port } = probe.address();
  await once(probe.close(), "close");
  return port;
}

/** Ends the script, whatever the application has left running. */
export function finish() {
  process.send({ isFinished: true }, () => process.exit(0));
}

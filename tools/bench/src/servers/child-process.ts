import { type ChildProcess, type SpawnOptions, spawn } from "node:child_process";
import { once } from "node:events";

/** Starts a program that ends with this process at the latest, however that ends by itself. */
export function startChild(
  program: string,
  parameters: readonly string[],
  options: SpawnOptions,
): ChildProcess {
  const child = spawn(program, parameters, options);
  const reap = (): void => void child.kill("SIGKILL");
  process.setMaxListeners(0); // a cluster may have a hundred nodes
  process.on("exit", reap);
  child.once("exit", () => process.off("exit", reap));
  return child;
}

/** Ends a process, if it still runs, and waits until it is gone. */
export async function endChild(
  child: ChildProcess,
  signal: "SIGTERM" | "SIGKILL" = "SIGTERM",
): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const ended = once(child, "exit");
  child.kill(signal);
  await ended;
}

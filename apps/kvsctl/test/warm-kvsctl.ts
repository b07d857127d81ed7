import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath, pathToFileURL } from "node:url";
import type { Ending } from "@kvs/server-app/testing";
import { INHERITED, MAIN } from "./real-kvsctl.ts";

const HOST = fileURLToPath(new URL("./warm-host.ts", import.meta.url));

/** A command for the host. */
export interface HostRequest {
  readonly words: readonly string[];
  readonly cwd: string;
  readonly variables: Readonly<Record<string, string>>;
}

export type HostAnswer = Ending;

/**
 * The real kvsctl in a process that stays: a command takes milliseconds, where a process of its own needs half
 * a second to begin. For signals, pipes and what a process does at its end there is `runKvsctl`.
 */
export class WarmKvsctl {
  readonly #child: ChildProcess = fork(HOST, [pathToFileURL(MAIN).href], {
    env: INHERITED,
    execArgv: [],
    stdio: ["ignore", "inherit", "inherit", "ipc"],
  });
  readonly #ended: Promise<unknown> = once(this.#child, "exit");
  #last: Promise<unknown> = Promise.resolve();

  /** Runs a command once those before it have ended. */
  run(
    words: readonly string[],
    { cwd, variables = {} }: Pick<HostRequest, "cwd"> & Partial<Pick<HostRequest, "variables">>,
  ): Promise<Ending> {
    const answer = this.#last.then(async () => {
      const answered = once(this.#child, "message") as Promise<[HostAnswer]>;
      this.#child.send({ words, cwd, variables } satisfies HostRequest);
      const answers = await Promise.race([answered, this.#ended.then(() => undefined)]);
      if (answers === undefined) throw new Error(`the process ended in: kvsctl ${words.join(" ")}`);
      return answers[0];
    });
    this.#last = answer;
    return answer;
  }

  async stop(): Promise<void> {
    this.#child.disconnect();
    await this.#ended;
  }
}

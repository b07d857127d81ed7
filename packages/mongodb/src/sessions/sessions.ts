import { type Environment, isKvsError } from "@kvs/env";
import type { Command, DatabaseUse, Reply } from "../command.ts";
import { errorReply, mongoError } from "../commands/errors.ts";
import type { Handlers } from "../commands/handlers.ts";

/** Runs commands in the sessions that they name. */
export class Sessions {
  readonly #handlers: Handlers;

  constructor(_environment: Environment, handlers: Handlers) {
    this.#handlers = handlers;
  }

  /** The whole answer, with `ok`. It rejects only for a bug. */
  async run(command: Command): Promise<Reply> {
    try {
      if (command.name === "endSessions") return { ok: 1 };
      const entry = this.#handlers.find(command.name);
      if (entry === undefined)
        throw mongoError("CommandNotFound", `no such command: '${command.name}'`);
      const { executor, keep, release } = shared(await command.open(command.database));
      try {
        const scope = {
          executor,
          context: { signal: command.signal },
          isInTransaction: false,
          keep,
        };
        return { ...(await entry.handler(command, scope)), ok: 1 };
      } finally {
        release();
      }
    } catch (error) {
      if (!isKvsError(error)) throw error;
      return errorReply(error);
    }
  }

  async close(): Promise<void> {}
}

function shared(use: DatabaseUse): DatabaseUse & { keep(): () => void } {
  let count = 1;
  const release = (): void => {
    if (--count === 0) use.release();
  };
  const keep = (): (() => void) => {
    count++;
    return release;
  };
  return { executor: use.executor, release, keep };
}

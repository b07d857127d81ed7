/** The commit log of an engine as earlier releases took it. */
import type { Clock } from "@kvs/env";
import type { NumberedWrite } from "@kvs/protocol";
import { type Commit, type CommitLog, type CommitPipe, commitLogOf } from "@kvs/txn";
import type { EngineDependencies } from "./database-engine.ts";

/** @deprecated Use `CommitLog` of `@kvs/txn`. */
export interface EnginePipe extends CommitPipe {
  /** The pipe for the one write that a client gave this number. If it is absent, `propose` gets the number as `origin`. */
  numbered?(write: NumberedWrite): CommitPipe;
  requireNew?(write: NumberedWrite): void;
  readonly waitsForSpace?: boolean;
  /** The engine does not call it. */
  isLogging?(): boolean;
}

/** @deprecated Use `EngineDependencies`, which have a `log` in place of the `pipe`. */
export interface EngineParts extends Omit<EngineDependencies, "log"> {
  readonly pipe: EnginePipe;
}

export function commitLogOfEngine({ pipe, rows }: EngineParts, clock: Clock): CommitLog {
  const log = commitLogOf(pipe, clock, rows);
  const append = (commit: Commit): void => {
    const own = commit.number && pipe.numbered?.(commit.number);
    if (own === undefined) log.append(commit);
    else commitLogOf(own, clock, rows).append({ ...commit, number: undefined });
  };
  const requireNew = (write: NumberedWrite): void => pipe.requireNew?.(write);
  if (log.appliesBeforeSync) return { ...log, append, requireNew };
  return {
    ...log,
    append,
    requireNew,
    get waitsForSpace() {
      return pipe.waitsForSpace === true;
    },
  };
}

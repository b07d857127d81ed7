import { type Environment } from "@kvs/env";

import { type NodeId } from "../core/ids.ts";
import { type RaftState } from "../core/raft-state.ts";
import { type CopyProgress, snapshotProgress } from "../core/snapshot.ts";

/** The shortest time between two lines about the progress of one copy. */
const PROGRESS_MS = 10_000;

type Surroundings = Pick<Environment, "clock" | "trace">;

/** Logs the start, the progress and the end of a copy of the data, on its sender or its receiver. */
export class CopyLog {
  readonly #environment: Surroundings;
  readonly #verb: "sending" | "receiving";
  readonly #peer: string | number;
  #progress: CopyProgress | undefined;
  #loggedMs = 0;

  constructor(environment: Surroundings, verb: "sending" | "receiving", peer: string | number) {
    this.#environment = environment;
    this.#verb = verb;
    this.#peer = peer;
  }

  get progress(): CopyProgress | undefined {
    return this.#progress;
  }

  note(progress: CopyProgress): void {
    const before = this.#progress;
    this.#progress = progress;
    if (before === undefined) this.#log("started");
    else if (progress.index !== before.index || progress.copiedBytes < before.copiedBytes)
      this.#log("restarted");
    else if (this.#environment.clock.monotonicMs() - this.#loggedMs >= PROGRESS_MS)
      this.#log("still");
  }

  end(isComplete: boolean): void {
    const { copiedBytes, totalBytes = copiedBytes } = this.#progress!;
    if (isComplete) this.#progress = { copiedBytes: totalBytes, totalBytes };
    this.#log(isComplete ? "finished" : "stopped");
  }

  #log(step: string): void {
    const { clock, trace } = this.#environment;
    const { copiedBytes, totalBytes } = this.#progress!;
    const fields = {
      peer: this.#peer,
      copied_bytes: copiedBytes,
      ...(totalBytes && { total_bytes: totalBytes }),
    };
    const level = step === "restarted" || step === "stopped" ? "warn" : "info";
    this.#loggedMs = clock.monotonicMs();
    trace.event(level, "copy", `${step} ${this.#verb} a copy of the data`, fields);
  }
}

/** The logs of the snapshots that one replica sends or receives. */
export class SnapshotLogs {
  readonly #environment: Surroundings;
  /** By the id of the receiver. */
  readonly #logs = new Map<NodeId, CopyLog>();

  constructor(environment: Surroundings) {
    this.#environment = environment;
  }

  /** Call it after each turn of the replica. */
  observe(state: Readonly<RaftState>): void {
    for (const [id, log] of this.#logs) {
      if (snapshotProgress(state, id)?.index !== undefined) continue;
      const reached =
        id === state.self ? state.appliedIndex : state.leading?.peers.get(id)?.matchIndex;
      log.end((reached ?? 0) >= log.progress!.index!);
      this.#logs.delete(id);
    }
    if (state.leading === undefined) this.#note(state, state.self);
    else for (const { id, transfer } of state.leading.others) if (transfer) this.#note(state, id);
  }

  #note(state: Readonly<RaftState>, id: NodeId): void {
    const progress = snapshotProgress(state, id);
    if (progress === undefined) return;
    const create = (): CopyLog =>
      id === state.self
        ? new CopyLog(this.#environment, "receiving", state.leader)
        : new CopyLog(this.#environment, "sending", id);
    this.#logs.getOrInsertComputed(id, create).note(progress);
  }
}

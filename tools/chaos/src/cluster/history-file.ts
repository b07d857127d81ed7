import { appendFileSync, writeFileSync } from "node:fs";
import { unreachable } from "@kvs/env/internal";
import {
  type HistoryCall,
  type HistoryEvent,
  type HistoryKey,
  type MicroOperation,
  formatHistory,
} from "@kvs/sim/internal";

/**
 * Writes the histories of several databases, one after the other, as one: keys get the name of their database before
 * them, and events and processes are numbered through.
 */
export class HistoryFile {
  readonly #path: string;
  #events = 0;
  #processes = 0;

  /** @throws If the file cannot be written. What it held is gone. */
  constructor(path: string) {
    this.#path = path;
    writeFileSync(path, "");
  }

  append(database: string, events: readonly HistoryEvent[]): void {
    const [firstEvent, firstProcess] = [this.#events, this.#processes];
    const moved = events.map((event): HistoryEvent => {
      const process = firstProcess + event.process;
      this.#processes = Math.max(this.#processes, process + 1);
      return { ...event, ...inDatabase(database, event), index: firstEvent + event.index, process };
    });
    this.#events += events.length;
    appendFileSync(this.#path, formatHistory(moved));
  }
}

function inDatabase(database: string, call: HistoryCall): HistoryCall {
  const named = (key: HistoryKey): string => `${database}/${key}`;
  switch (call.f) {
    case "read":
    case "write":
      return { f: call.f, value: [named(call.value[0]), call.value[1]] };
    case "cas":
      return { f: call.f, value: [named(call.value[0]), call.value[1]] };
    case "txn":
      return { f: call.f, value: call.value.map((step) => stepInDatabase(named, step)) };
    default:
      return unreachable(call, "function of a history");
  }
}

function stepInDatabase(named: (key: HistoryKey) => string, step: MicroOperation): MicroOperation {
  if (step[0] !== "range") return [step[0], named(step[1]), step[2]] as MicroOperation;
  const [, [from, to], answer] = step;
  const found = answer?.map(([key, value]) => [named(key), value] as const) ?? null;
  return ["range", [named(from), named(to)], found];
}

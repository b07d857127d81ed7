import { checkRegisterHistory, type HistoryCall, validateHistory } from "@kvs/sim/internal";
import { type TimedCall, TimedHistory } from "../timed-history.ts";

/** Operations on one register; more make the search long. */
const OPERATIONS_PER_KEY_MAX = 250;

/** What clients did with the registers. */
export class RaftHistory extends TimedHistory {
  readonly #counts = new Map<string, number>();

  /** Whether a register may be used once more. */
  hasRoom(key: string): boolean {
    return (this.#counts.get(key) ?? 0) < OPERATIONS_PER_KEY_MAX;
  }

  override invoke(process: number, call: HistoryCall): TimedCall {
    const key = String(call.value[0]);
    this.#counts.set(key, (this.#counts.get(key) ?? 0) + 1);
    return super.invoke(process, call);
  }

  /** What is wrong with it, if anything. */
  violations(): string[] {
    const { events } = this;
    validateHistory(events, { emptyStart: this.hasRead });
    const { verdict, violation } = checkRegisterHistory(events);
    if (verdict === "linearizable") return [];
    if (verdict === "unknown") return ["the history of a register is too long to judge"];
    return [`a register is not linearizable: ${violation!.text}`];
  }
}

import {
  formatHistory,
  type HistoryCall,
  type HistoryEvent,
  HistoryRecorder,
} from "@kvs/sim/internal";

/** One open operation. */
export interface TimedCall {
  ok(value?: HistoryCall["value"]): void;
  fail(): void;
  info(): void;
}

/** What clients asked and were answered, on the one clock of a simulation. */
export class TimedHistory {
  readonly #recorder = new HistoryRecorder();
  readonly #nowMicros: () => number;
  /** Whether a read has shown that nothing was there in the beginning. */
  hasRead = false;
  operations = 0;
  #lastValue = 0;

  constructor(nowMicros: () => number) {
    this.#nowMicros = nowMicros;
  }

  get events(): readonly HistoryEvent[] {
    return this.#recorder.events;
  }

  /** A process id that no operation used so far. Ask again after each `info`. */
  newProcess(): number {
    return this.#recorder.newProcess();
  }

  /** A value that nobody wrote so far. */
  newValue(): number {
    return ++this.#lastValue;
  }

  invoke(process: number, call: HistoryCall): TimedCall {
    this.operations++;
    const open = this.#recorder.invoke(process, this.nowNs(), call);
    return {
      ok: (value) => {
        if (value === undefined) open.ok(this.nowNs());
        else open.ok(this.nowNs(), value);
      },
      fail: () => open.fail(this.nowNs()),
      info: () => open.info(this.nowNs()),
    };
  }

  lines(): string[] {
    return formatHistory(this.events).trimEnd().split("\n");
  }

  nowNs(): number {
    return this.#nowMicros() * 1000;
  }
}

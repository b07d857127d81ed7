import { type ChildProcess, fork } from "node:child_process";
import { type HostSettings } from "../cluster/host-world.ts";
import { until } from "../everything/until.ts";
import { type Sandbox } from "../sandbox.ts";

export interface WorkerSettings extends HostSettings {
  readonly url: string;
  readonly ttlMs: number;
  readonly startsFile: string;
}

export interface OrderJob {
  readonly order: number;
  readonly trap?: Trap;
}

/** The first handler that reaches a trap waits there for a fault: before it calls `finish`, or within that transaction. */
export interface Trap {
  readonly id: number;
  readonly place: "handler" | "finish";
}

/** A process whose handler waits in a trap. */
export interface Trapped {
  readonly child: ChildProcess;
  readonly order: number;
  goOn(): void;
}

/** The processes that work on the queue. */
export class Workers {
  /** Processes that ended although nobody ended them, or that did not end well. */
  readonly violations: string[] = [];
  readonly #sandbox: Sandbox;
  readonly #program: string;
  readonly #settings: WorkerSettings;
  readonly #children = new Set<ChildProcess>();
  readonly #trapped = new Map<number, Trapped>();
  #isClosing = false;

  constructor(sandbox: Sandbox, program: string, settings: WorkerSettings) {
    this.#sandbox = sandbox;
    this.#program = program;
    this.#settings = settings;
  }

  start(): void {
    const child = fork(this.#program, [JSON.stringify(this.#settings)], { execArgv: [] });
    const forget = this.#sandbox.later(() => void child.kill("SIGKILL"));
    this.#children.add(child);
    child.on("exit", (code, signal) => {
      forget();
      if (this.#children.delete(child) && !(this.#isClosing && code === 0))
        this.violations.push(`a worker has ended by itself with ${code ?? signal}`);
    });
    child.on("message", ({ order, trap }: Required<OrderJob>) => {
      const goOn = (): void => tell(child, "go on");
      if (this.#trapped.has(trap.id)) goOn();
      else this.#trapped.set(trap.id, { child, order, goOn });
    });
  }

  untilTrapped({ id }: Trap): Promise<Trapped> {
    return until("a handler has reached the trap", async () => this.#trapped.get(id));
  }

  /** Kills a process, and starts another. */
  replace(child: ChildProcess): void {
    this.#children.delete(child);
    child.kill("SIGKILL");
    this.start();
  }

  /** Waits for the end of all handlers, because one that has lost its job could still write a result. */
  async close(): Promise<void> {
    this.#isClosing = true;
    for (const child of this.#children) tell(child, "close");
    await until("all workers have closed", async () => this.#children.size === 0);
  }
}

/** A process may have ended meanwhile, which its `exit` reports. */
function tell(child: ChildProcess, message: "go on" | "close"): void {
  child.send(message, () => undefined);
}

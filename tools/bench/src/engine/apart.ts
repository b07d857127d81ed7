import { type Contender, type Measure, type RunContext } from "../suite.ts";
import { EngineProcess, launchFor } from "./engine-process.ts";
import { type SideRequest } from "./engine-tasks.ts";

/** As a program is started that has no settings of its own. */
const NODE_FLAGS = ["--expose-gc"];

/**
 * Has each contender of one of `IN_PROCESS_MEASURES` run in a process of its own, which serves all its rows.
 *
 * In one process they would slow each other down: once a library has detached an ArrayBuffer, as the compiler of
 * TypeScript does, V8 checks for that at every access to a typed array. A quick run stays in this process.
 *
 * @param index Of the measure in that list.
 */
export function apart(measure: Measure, index: number): Measure {
  const side = (local: Contender, peer?: string): Contender => {
    const requestOf = ({ isWarmUp }: RunContext): SideRequest => ({ index, peer, isWarmUp });
    return {
      prepare: async (context) => {
        if (context.isQuick) return (await local.prepare?.(context)) ?? { type: "ready" };
        const engine = await sidesOf(context).of(peer, context);
        const prepared = await engine.call("prepareSide", requestOf(context));
        if (prepared.type === "unavailable") return prepared;
        return { ...prepared, dispose: () => engine.call("disposeSide", undefined) };
      },
      run: async (context) => {
        if (context.isQuick) return local.run(context);
        const sides = sidesOf(context);
        if (measure.beginsQuiet === true) await sides.untilQuiet();
        return (await sides.of(peer, context)).call("runSide", requestOf(context));
      },
    };
  };
  const peers = (measure.peers ?? []).map((peer) => ({ ...peer, ...side(peer, peer.name) }));
  return { ...measure, ...side(measure), peers };
}

function sidesOf({ subjects }: RunContext): Sides {
  return subjects.keep(Sides);
}

/** The processes of a run's contenders. */
class Sides {
  /** By the name of the peer; ours has none. */
  readonly #processes = new Map<string | undefined, EngineProcess>();

  async of(peer: string | undefined, context: RunContext): Promise<EngineProcess> {
    let engine = this.#processes.get(peer);
    if (engine === undefined) {
      const launch = { ...(await launchFor(context)), flags: NODE_FLAGS };
      engine = EngineProcess.start(context.folder, launch);
      this.#processes.set(peer, engine);
    }
    return engine;
  }

  /** Waits until none of them is at work on what it has put off. */
  async untilQuiet(): Promise<void> {
    await Promise.all([...this.#processes.values()].map((each) => each.call("rest", undefined)));
  }

  async close(): Promise<void> {
    for (const engine of this.#processes.values()) await engine.kill();
  }
}

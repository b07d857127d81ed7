import { assert } from "@kvs/env/internal";
import { type Sample } from "../sample.ts";
import { type KeyLoad, type KeyValues, type OpenKeyValues } from "../servers/key-values.ts";
import { type Contender, type Measure } from "../suite.ts";

export interface KeyValueLoad extends Pick<Measure, "id" | "unit" | "better" | "samples">, KeyLoad {
  readonly open: OpenKeyValues;
  /** By name. */
  readonly peers: Readonly<Record<string, OpenKeyValues>>;
  /** Which figure of a sample counts. Default: the rate. */
  readonly figureOf?: (sample: Sample) => number | undefined;
}

/** Gets or puts of one random key each, through one client whose callers wait for their answers. */
export function keyValueLoad(shape: KeyValueLoad): Measure {
  const { id, unit, better, samples, open, peers } = shape;
  return {
    id,
    unit,
    ...(better === undefined ? {} : { better }),
    ...(samples === undefined ? {} : { samples }),
    ...contender(shape, open),
    peers: Object.entries(peers).map(([name, openPeer]) => ({
      name,
      ...contender(shape, openPeer),
    })),
  };
}

function contender(shape: KeyValueLoad, open: OpenKeyValues): Contender {
  const { operation, callers, operations, figureOf = ({ value }): number => value } = shape;
  let subject: KeyValues;
  return {
    prepare: async (context) => {
      const opened = await context.subjects.open(open, context);
      if (typeof opened === "string") return { type: "unavailable", reason: opened };
      subject = opened;
      const { note } = opened;
      return {
        type: "ready",
        dispose: () => context.subjects.release(opened),
        ...(note === undefined ? {} : { note }),
      };
    },
    run: async (context) => {
      const load = { operation, callers, operations: context.operations(operations) };
      const sample = await subject.run(load);
      const value = figureOf(sample);
      assert(value !== undefined, "a sample has the figure that counts");
      return { ...sample, value };
    },
  };
}

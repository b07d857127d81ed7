import { type Environment } from "@kvs/env";
import { InstantWorld } from "@kvs/sim/internal";
import { expect, test } from "vitest";

import { CheckpointDistance } from "../../src/recovery/checkpoint-distance.ts";
import { newStorage } from "../fixture.ts";

const MIB = 2 ** 20;

test.each([
  { cacheMib: 48, requestMib: 200, distanceMib: 256 },
  { cacheMib: 185, requestMib: 420, distanceMib: 384 },
  { cacheMib: 1024, requestMib: 2048, distanceMib: 512 },
])(
  "with a cache of $cacheMib MiB, the distance grows only as far as redo can hold: $distanceMib MiB",
  async ({ cacheMib, requestMib, distanceMib }) => {
    const memory = { limitBytes: requestMib * MIB } as NonNullable<Environment["memory"]>;
    const environment: Environment = { ...new InstantWorld(newStorage()).environment, memory };
    const distance = new CheckpointDistance(environment, {
      memoryBytes: cacheMib * MIB,
      checkpointLogBytes: 256 * MIB,
      isCheckpointDistanceFixed: false,
    });

    await distance.limit(2 ** 40, () => Promise.resolve(2 ** 40));

    expect(Math.round(distance.bytesFor(1e6) / MIB)).toBe(distanceMib);
  },
);

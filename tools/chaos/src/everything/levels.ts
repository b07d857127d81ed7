/** What a server holds between two rounds. */
export interface Sample {
  readonly liveBytes: number;
  readonly residentBytes: number;
  readonly descriptors: number;
  readonly diskBytes: number;
}

/** Two for each quarter of the stretch, so that a median can pass over one peak. */
export const SAMPLES_MIN = 8;

/** A server allocates buffers during its first minutes, so a shorter stretch cannot tell them from a leak. */
export const JUDGED_MS_MIN = 600_000;

/** By how much a figure may rise without a leak: code is still compiled, and files and the heap grow in steps. */
const ALLOWANCES: Sample = {
  liveBytes: 8 << 20,
  residentBytes: 32 << 20,
  descriptors: 8,
  diskBytes: 16 << 20,
};

interface Level {
  readonly hasLevelled: boolean;
  readonly text: string;
}

/**
 * Judges each figure of a server that has run under a steady load, by its medians in the last three quarters of the samples.
 * Caches fill in the first quarter. A figure has not levelled if its last median exceeds an earlier one by more than its allowance.
 */
export function judgeLevels(samples: readonly Sample[]): Level[] {
  const { length } = samples;
  if (length < SAMPLES_MIN) return [{ hasLevelled: false, text: `only ${length} samples` }];
  return (Object.keys(ALLOWANCES) as (keyof Sample)[]).map((figure) => {
    const values = samples.map((sample) => sample[figure]);
    const medians = [1, 2, 3].map((at) =>
      median(values.slice((at * length) >> 2, ((at + 1) * length) >> 2)),
    );
    const [second, third, last] = medians as [number, number, number];
    const rise = last - Math.min(second, third);
    const text =
      figure === "descriptors"
        ? `descriptors ${medians.join(" → ")}`
        : `${figure.replace("Bytes", "")} ${medians.map((bytes) => (bytes / 2 ** 20).toFixed(1)).join(" → ")} MiB`;
    return { hasLevelled: rise <= ALLOWANCES[figure], text };
  });
}

function median(values: readonly number[]): number {
  return values.toSorted((one, other) => one - other)[(values.length - 1) >> 1]!;
}

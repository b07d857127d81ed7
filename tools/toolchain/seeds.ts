/**
 * Scales the repetitions of randomized tests by `TEST_SEEDS`, and takes the additional seeds from
 * `TEST_FIRST_SEED`. The deep tier sets both. Without them, every run tries the same seeds.
 */

/** How many times as many seeds as usual are tried. */
const SEEDS_FACTOR = process.env["TEST_SEEDS"] ?? "1";
// Any other word would leave every seed out.
if (!/^[1-9]\d*$/.test(SEEDS_FACTOR)) {
  throw new Error(`TEST_SEEDS is "${SEEDS_FACTOR}": give a whole number from 1`);
}

const GIVEN_FIRST_SEED = process.env["TEST_FIRST_SEED"];
// Tests multiply seeds, and fast-check takes 32 bits.
if (GIVEN_FIRST_SEED !== undefined && !/^\d{1,9}$/.test(GIVEN_FIRST_SEED)) {
  throw new Error(
    `TEST_FIRST_SEED must be a whole number of at most 9 digits, but got "${GIVEN_FIRST_SEED}"`,
  );
}

/** The first of the seeds that change with each deep run. */
export const FIRST_SEED: number | undefined =
  GIVEN_FIRST_SEED === undefined ? undefined : Number(GIVEN_FIRST_SEED);

/**
 * The seeds of a test that repeats one experiment. They begin with 1 to `count`, the same on every
 * commit. The deep run adds nine times as many, which count up from `FIRST_SEED`.
 */
export function seeds(count: number): number[] {
  const first = FIRST_SEED ?? count + 1;
  return fixedSeeds(count).map((seed) => (seed <= count ? seed : first + seed - count - 1));
}

/**
 * The seeds 1 to `repeats(count)`, in every run. They are for a test that uses its seed as a size
 * or a delay, or that expects each seed to reach a state which some seeds miss.
 */
export function fixedSeeds(count: number): number[] {
  return Array.from({ length: repeats(count) }, (_, at) => at + 1);
}

/** How often a test repeats an experiment that needs no seed of its own: `count`, and ten times that in the deep run. */
export function repeats(count: number): number {
  if (!Number.isInteger(count) || count < 1) throw new Error(`${count} rounds would try nothing`);
  return count * Number(SEEDS_FACTOR);
}

/** The size of the fixture of a sweep, which tries every byte or call of it: `usual`, and `deep` in the deep run. */
export function fixtureSize(usual: number, deep: number): number {
  return repeats(1) === 1 ? usual : deep;
}

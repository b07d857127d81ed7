/** Scales the repetitions of randomized tests by `TEST_SEEDS`. */

/** How many times as many seeds as usual are tried. */
const SEEDS_FACTOR = process.env["TEST_SEEDS"] ?? "1";
// Any other word would leave every seed out.
if (!/^[1-9]\d*$/.test(SEEDS_FACTOR)) {
  throw new Error(`TEST_SEEDS is "${SEEDS_FACTOR}": give a whole number from 1`);
}

/**
 * The seeds of a test that repeats one experiment: 1 to `count`, the same on every commit. In the deep run,
 * `TEST_SEEDS=10` makes them ten times as many.
 */
export function seeds(count: number): number[] {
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

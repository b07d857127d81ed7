/** What became of each test, by its name: `passed`, or `failed: ` or `skipped: ` and the reason. */
export type Results = Readonly<Record<string, string>>;

export const PASSED = "passed";
/** The share of MongoDB's passed tests that KVS has to pass. */
const SHARE_MIN = 0.9;

export interface Comparison {
  /** A table by area, then each test that only the reference passes. */
  readonly text: string;
  readonly isEnough: boolean;
}

/** A test that the reference passes counts against the other server if it fails there, is skipped, or was not run. */
export function compare(reference: Results, other: Results): Comparison {
  const wanted = Object.keys(reference).filter((name) => reference[name] === PASSED);
  const missed = wanted.filter((name) => other[name] !== PASSED);
  const areas = Map.groupBy(Object.keys(reference), (name) => name.split("/")[0]!);
  const rows = [...areas, ["all", Object.keys(reference)] as const].map(([area, names]) => {
    const passed = names.filter((name) => reference[name] === PASSED);
    const both = passed.filter((name) => other[name] === PASSED);
    return `| ${area} | ${names.length} | ${passed.length} | ${both.length} |`;
  });
  const share = 1 - missed.length / wanted.length;
  const lines = [
    ...missed.map((name) => `${name}\n    ${other[name] ?? "not run"}`),
    "\n| area | tests | the reference passes | of these, the other passes |\n|---|---|---|---|",
    ...rows,
    `\n${(100 * share).toFixed(1)} %`,
  ];
  return { text: lines.join("\n"), isEnough: share >= SHARE_MIN };
}

/** What is known after a forced promotion. The maps have the version of each key, and no key was written twice. */
export interface Fork {
  readonly forkVersion: number;
  /** A version that the standby had reported before it was promoted. */
  readonly reportedVersion: number;
  readonly acknowledged: ReadonlyMap<string, number>;
  /** What the new primary has. */
  readonly kept: ReadonlyMap<string, number>;
  /** What the export of the old primary has. */
  readonly exported: ReadonlyMap<string, number>;
}

/** A forced promotion loses exactly the writes after its fork, and the export has those. @returns What is wrong. */
export function judgeFork({
  forkVersion,
  reportedVersion,
  acknowledged,
  kept,
  exported,
}: Fork): string[] {
  const problems: string[] = [];
  if (forkVersion < reportedVersion) problems.push(`the standby had version ${reportedVersion}`);
  for (const [key, version] of acknowledged) {
    const [place, name] = version <= forkVersion ? [kept, "new primary"] : [exported, "export"];
    if (place.get(key) !== version) problems.push(`the ${name} lacks ${key} of version ${version}`);
  }
  for (const [key, version] of kept)
    if (version > forkVersion) problems.push(`the new primary has ${key} of version ${version}`);
  for (const [key, version] of exported)
    if (version <= forkVersion) problems.push(`the export has ${key} of version ${version}`);
  if (![...acknowledged.values()].some((version) => version > forkVersion))
    problems.push("no write has diverged, although the link was cut");
  return problems.map((problem) => `the fork is at ${forkVersion}, but ${problem}`);
}

/** Deliberate bugs of continuous backups, which the scenario `backup` has to notice. How to add one: tools/mutants/README.md. */
export const mutants = [
  {
    id: "archive.misses-last-commit",
    breaks: "a restore to a version lacks the commit of that version",
    file: "packages/archive/src/replay.ts",
    find: "commits.filter(({ timestamp }) => timestamp <= version);",
    replace:
      "commits.filter(({ timestamp }) => timestamp < version || version === commits.at(-1)!.timestamp);",
    seeds: { backup: 2 },
    shows: /a restore equals the model/,
  },
  {
    id: "archive.removes-needed-log",
    breaks: "retention removes the first segment that the oldest full backup needs",
    file: "packages/archive/src/retention.ts",
    find: "below(firstSegment - 1)",
    replace: "below(firstSegment + 1)",
    seeds: { backup: 1 },
  },
  {
    id: "archive.restore-not-durable",
    breaks: "a restore returns before its store has a durable name",
    file: "packages/archive/src/restore.ts",
    find: "to.pages);\n  await disk.syncDirectory(path);",
    replace: "to.pages);",
    seeds: { backup: 1 },
    shows: /a finished restore is durable/,
  },
];

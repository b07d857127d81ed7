import { NO_FAULTS } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { runBackup } from "../src/scenarios/backup/backup-run.ts";

const TIMEOUT = { timeout: 600_000 };
const CALM = {
  plan: NO_FAULTS,
  safetyMs: 8000,
  thinkMs: 80,
  hasIndexes: false,
  hasHotKeys: false,
  requestBytes: undefined,
  diskBytes: undefined,
  losesMounts: false,
  canRoll: false,
};

test(
  "restores equal the model when leaders die between their requests, and retention runs",
  TIMEOUT,
  async () => {
    const { violations, probes, faults } = await runBackup(
      1,
      {},
      {
        cluster: { ...CALM, nodes: ["n1", "n2", "n3"] },
        target: { delayMs: 3, spells: ["lossy"], blowProbability: 0.08 },
        fullMs: 700,
        retainMs: 500,
        verifyMs: 3000,
        encrypts: "data",
      },
    );

    expect(violations).toEqual([]);
    const reached = [
      "create-proofs",
      "delete-log",
      "delete-manifests",
      "refused-outside",
      "restored-from-frozen",
    ];
    expect([...probes.keys()]).toEqual(
      expect.arrayContaining(reached.map((name) => `backup.${name}`)),
    );
    expect([...faults.keys()]).toEqual(
      expect.arrayContaining([
        expect.stringMatching(/^target\..*-at-request/),
        expect.stringMatching(/^restore\./),
      ]),
    );
  },
);

test(
  "a target that is down for longer than the log is kept gets a reported gap",
  TIMEOUT,
  async () => {
    const { violations, probes } = await runBackup(
      2,
      {},
      {
        cluster: {
          ...CALM,
          nodes: ["n1"],
          thinkMs: 20,
          clientsPerHost: 2,
          raft: { snapshotEntries: 5, keptEntries: 0 },
        },
        target: { delayMs: 3, spells: ["down"], blowProbability: 0 },
        holdBytes: 5000,
        retainMs: 3_600_000,
      },
    );

    expect(violations).toEqual([]);
    expect([...probes.keys()]).toEqual(
      expect.arrayContaining(["backup.reported.ARCHIVE_GAP", "backup.window-with-gap"]),
    );
  },
);

import { expect, test } from "vitest";
import * as conformance from "../src/conformance/index.ts";
import * as testing from "../src/testing/index.ts";
import * as wal from "../src/wal/index.ts";
import * as api from "../src/index.ts";

test("the package exports these names", () => {
  expect(Object.keys(api).toSorted()).toMatchInlineSnapshot(`
    [
      "DEFAULT_SETTINGS",
      "DRIVER_MUTANTS",
      "DiskSnapshotStore",
      "InProcessHub",
      "MEMBERS_MAX",
      "MUTANTS",
      "MemoryLogStore",
      "MemorySnapshotStore",
      "MultiRaft",
      "NetworkTransport",
      "POSITION_MAX",
      "RaftCore",
      "RaftNode",
      "bytesOf",
      "changeConfiguration",
      "chunksOf",
      "countOf",
      "decodeConfiguration",
      "decodeFrame",
      "describeConfiguration",
      "describeEntries",
      "describeMessage",
      "describeProgress",
      "describeState",
      "encodeConfiguration",
      "encodeFrame",
      "findViolation",
      "gatherImage",
      "gatherSnapshot",
      "lastIndexOf",
      "membersOf",
      "packPayloads",
      "payloadAt",
      "piecesOf",
      "quorumCommitted",
      "readByLease",
      "voteResult",
    ]
  `);
});

test("its sub-paths export these names", () => {
  expect(Object.keys(wal).toSorted()).toMatchInlineSnapshot(`
    [
      "LOG_MUTANTS",
      "WalGroupLog",
      "WalLogStore",
    ]
  `);
  expect(Object.keys(conformance).toSorted()).toMatchInlineSnapshot(`
    [
      "logStoreConformance",
      "stateMachineConformance",
      "transportConformance",
    ]
  `);
  expect(Object.keys(testing).toSorted()).toEqual(
    [...Object.keys(conformance), "simulateService"].toSorted(),
  );
});

import { expect, test } from "vitest";
import * as api from "../src/index.ts";
import * as testing from "../src/testing/index.ts";

test("the package exports these names", () => {
  expect(Object.keys(api).toSorted()).toMatchInlineSnapshot(`
    [
      "DEFAULT_LIMITS",
      "DEFAULT_RULED_LIMITS",
      "EmbeddedSessions",
      "FollowerNode",
      "JWT_ALGORITHMS",
      "NetworkTls",
      "NodeSource",
      "ReadReplica",
      "ReplicatedNode",
      "Server",
      "SiteNode",
      "StreamFollower",
      "VERIFY_DEFAULTS",
      "WIDE_AREA_ELECTION_TIMEOUT_MS",
      "addressOf",
      "amongNodes",
      "findStoppedNode",
      "formatAuditPosition",
      "isLocationName",
      "isLoopback",
      "matchesAuditFilter",
      "networkFault",
      "parseAddress",
      "parseAuditKeys",
      "parseAuditPosition",
      "parseAuditRules",
      "parseClusterNodes",
      "parseJwtKeys",
      "parseOrigin",
      "readAudit",
      "recoverCluster",
      "verifyAudit",
      "warmUp",
    ]
  `);
});

test("and for tests these", () => {
  expect(Object.keys(testing).toSorted()).toMatchInlineSnapshot(`
    [
      "EngineDatabase",
      "EngineDatabases",
      "EngineStorage",
      "MemoryDatabase",
      "MemoryDatabases",
      "MemoryStorage",
    ]
  `);
});

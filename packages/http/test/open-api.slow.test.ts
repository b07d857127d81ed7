import { REQUEST_FORMATS, type RequestType } from "@kvs/protocol/internal";
import { Validator } from "@seriousme/openapi-schema-validator";
import { expect, test } from "vitest";
import { ROUTES } from "../src/routes/routes.ts";
import { WITH_ROOT, startWorld } from "./world.ts";

/** The requests that HTTP does not offer, and why. */
const WITHOUT_ROUTE: Readonly<Partial<Record<RequestType, string>>> = {
  fetch: "fetchEnvelope gives the same document with its version",
  watchAll: "it gives MongoDB's events, to MongoDB's drivers",
  getMany: "a transaction reads several keys from one snapshot",
  watchKeys: "the changes of a database include those of its keys",
  replaceIndex: "it serves updateSearchIndex of MongoDB's port",
  claimJobs: "a worker of the client library sends it",
  awaitJobs: "a worker of the client library sends it",
  liveAll: "the groups of the client library send it",
  declare: "migrate sends it",
  raiseFormat: "kvsctl compact --convert sends it, once after an upgrade",
  copy: "kvsctl backup checks the copy as it saves it",
  validate: "it may take longer than a request over HTTP; MongoDB's port has it",
  diagnostics: "kvsctl diagnose collects it from all nodes",
  enlist: "transactionAcross sends it",
  recordDecision: "transactionAcross sends it",
  askDecision: "transactionAcross, resolveAcross and servers send it",
  applyDecision: "transactionAcross, resolveAcross and servers send it",
  forgetDecision: "transactionAcross and resolveAcross send it",
  listDecisions: "resolveAcross sends it",
  dump: "kvsctl tenant move copies a database with it",
  moveTenant: "kvsctl tenant move takes its steps, in two clusters",
  joinCluster: "only a node asks it",
  follow: "only a node asks it",
  fence: "a standby asks it of its primary during a promotion",
  cancelPromotion: "a standby asks it of its primary during a promotion",
  followHead: "only a node asks it",
  verifyReport: "only a node sends it",
};

test("every request has a route in src/routes, or a line in WITHOUT_ROUTE, and not both", () => {
  const routed = new Set(ROUTES.flatMap(({ requests }) => requests));

  expect([...routed, ...Object.keys(WITHOUT_ROUTE)].toSorted()).toEqual(
    Object.keys(REQUEST_FORMATS).toSorted(),
  );
});

test("routes differ in name and place, and no fixed segment stands where another route has a parameter", () => {
  const kinds = new Map<string, Set<string>>();
  for (const segments of ROUTES.map(({ path }) => path.split("/"))) {
    for (const [at, segment] of segments.entries()) {
      const before = segments.slice(0, at).join("/");
      kinds.set(
        `${at}${before}`,
        (kinds.get(`${at}${before}`) ?? new Set<string>()).add(
          segment.startsWith("{") ? segment : "fixed",
        ),
      );
    }
  }

  expect([...kinds].filter(([, each]) => each.size > 1)).toEqual([]);
  expect(new Set(ROUTES.map(({ name }) => name)).size).toBe(ROUTES.length);
  expect(new Set(ROUTES.map(({ at }) => at)).size).toBe(ROUTES.length);
});

test("a server gives a valid OpenAPI 3.1 document, also without a login", async () => {
  await using world = await startWorld(WITH_ROOT);
  const validator = new Validator();

  const { body } = await world.ask("GET /openapi.json");

  expect(await validator.validate(body)).toEqual({ valid: true });
  expect(validator.version).toBe("3.1");
  expect(Object.keys(validator.resolveRefs()["paths"] as object)).toContain(
    "/v1/databases/{database}/keys/{key}",
  );
});

import { REQUEST_FORMATS } from "@kvs/protocol/internal";
import { Validator } from "@seriousme/openapi-schema-validator";
import { expect, test } from "vitest";
import { ROUTES, WITHOUT_ROUTE } from "../src/routes/routes.ts";
import { WITH_ROOT, startWorld } from "./world.ts";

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

/** A broken invariant during a request ends the server, so no input may reach one. */
import { type Random, createRandom } from "@kvs/env";
import { expect, test } from "vitest";
import { fixtureSize, seeds } from "../../../tools/toolchain/seeds.ts";
import type { CompleteRoute } from "../src/route.ts";
import { ROUTES } from "../src/routes/routes.ts";
import type { Schema } from "../src/schema.ts";
import { type World, outcomeOf, startWorld } from "./world.ts";

const SHOP = "/databases/shop";

/** JSON of every type, and the edges of each. */
const VALUES: readonly string[] = [
  "null",
  "true",
  "0",
  "-0.0",
  "-1",
  "1.5",
  "4294967296",
  "9007199254740991",
  "1e308",
  "1e999",
  '""',
  '"x"',
  '"$"',
  '"a..b"',
  '"__proto__"',
  '"_cluster"',
  '"\\u0000"',
  '"\\ud800"',
  "[]",
  "[[]]",
  "[null]",
  "[{}]",
  '[""]',
  "{}",
  '{"":1}',
  '{"$x":1}',
  '{"_id":[]}',
  '{"__proto__":{"a":1}}',
  '{"2":1,"1":-1}',
  '{"$numberLong":"1"}',
  '{"$numberLong":"9223372036854775807"}',
  '{"$numberDouble":"NaN"}',
  '{"$numberDouble":"1.0"}',
  '{"$numberDecimal":"1"}',
  '{"$date":{"$numberLong":"9223372036854775807"}}',
  '{"$oid":"000000000000000000000000"}',
  '{"$binary":{"base64":"AA==","subType":"80"}}',
  '{"$regularExpression":{"pattern":"(","options":""}}',
  '{"$timestamp":{"t":1,"i":1}}',
  '{"$minKey":1}',
  '{"$undefined":true}',
  JSON.stringify("é".repeat(1500)),
  `${"[".repeat(150)}${"]".repeat(150)}`,
  `${'{"a":'.repeat(99)}1${"}".repeat(99)}`,
];

/** What gets a request past the checks of its other members, by the title of a schema or the name of a member. */
const VALID: Readonly<Record<string, string>> = {
  Filter: "{}",
  Update: '{"$set":{"n":1}}',
  Document: '{"n":1}',
  pipeline: "[]",
  fields: '{"n":1}',
};

function validOf(schema: Schema, name = ""): string {
  const { title = name, items, properties, required = [] } = schema;
  if (Object.hasOwn(VALID, title)) return VALID[title]!;
  if (properties !== undefined) return objectOf(schema, required, {});
  return items === undefined ? simplestOf(schema) : `[${validOf(items)}]`;
}

function simplestOf({ type, minimum = 1, enum: names }: Schema): string {
  if (type === "integer" || type === "number") return String(minimum);
  if (type === "object") return "{}";
  return type === "boolean" ? "true" : JSON.stringify(names?.[0] ?? "n");
}

function objectOf(
  { properties }: Schema,
  names: readonly string[],
  given: Readonly<Record<string, string>>,
): string {
  const members = [...new Set([...names, ...Object.keys(given)])].map(
    (name) => `"${name}":${given[name] ?? validOf(properties![name]!, name)}`,
  );
  return `{${members.join()}}`;
}

/** For each place in a schema, what makes a valid text with a given value in that place. */
function placesIn(schema: Schema): ((value: string) => string)[] {
  const { items, properties = {}, required = [], type = "object" } = schema;
  const places = [(value: string) => value];
  const inItems = items === undefined ? [] : placesIn(items);
  places.push(...inItems.map((place) => (value: string) => `[${place(value)}]`));
  for (const [name, member] of Object.entries(properties)) {
    for (const place of placesIn(member)) {
      places.push((value) => objectOf(schema, required, { [name]: place(value) }));
    }
  }
  if (schema.properties === undefined && type.includes("object")) {
    places.push((value) => `{"_id":${value}}`);
  }
  return places;
}

interface Wrong {
  readonly path?: Readonly<Record<string, string>>;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
}

function placesOf(route: CompleteRoute): ((value: string) => Wrong)[] {
  const inUrl = (value: string): string =>
    encodeURIComponent(value.startsWith('"') ? JSON.parse(value).toWellFormed() : value);
  const typed = "type" in route.query ? { type: "json" } : {};
  const names = [...route.path.matchAll(/\{(\w+)\}/g)].map((match) => match[1]!);
  const headers = route.isStream ? ["last-event-id"] : route.hasVersion ? ["if-match"] : [];
  return [
    ...names.map((name) => (value: string) => ({ path: { [name]: inUrl(value) } })),
    ...names
      .filter((name) => name === "key" || name === "id")
      .map((name) => (value: string) => ({
        path: { [name]: encodeURIComponent(value) },
        query: typed,
      })),
    ...Object.keys(route.query).map((name) => (value: string) => ({
      query: { ...typed, [name]: "type" in typed ? encodeURIComponent(value) : inUrl(value) },
    })),
    ...headers.map((name) => (value: string) => ({ headers: { [name]: value } })),
    ...placesIn(route.body ?? { type: "null" }).map((place) => (value: string) => ({
      body: place(value),
    })),
  ];
}

/** @param transaction Empty outside a transaction. */
function targetOf(route: CompleteRoute, wrong: Wrong, transaction: string): string {
  const parameters: Record<string, string> = {
    database: "shop",
    collection: "c",
    transaction,
    ...wrong.path,
  };
  const path = route.path.replaceAll(/\{(\w+)\}/g, (_, name: string) => parameters[name] ?? "n");
  const isInQuery = transaction !== "" && "transaction" in route.query;
  const query = { ...(isInQuery && { transaction }), ...wrong.query };
  return `${path}?${Object.entries(query)
    .map((pair) => pair.join("="))
    .join("&")}`;
}

/** Sends a request alone, with an idempotency key, or within a transaction. @returns It, if the server has failed. */
async function failureOf(
  { ask, url }: World,
  random: Random,
  route: CompleteRoute,
  wrong: Wrong,
): Promise<string | undefined> {
  const way = random.below(4);
  const isStep =
    route.path.includes("{transaction}") || (way === 0 && "transaction" in route.query);
  const transaction = isStep ? (await ask(`POST ${SHOP}/transactions`)).body.transaction : "";
  const isKeyed = way === 1 && route.takesIdempotencyKey;
  const headers = {
    ...(isKeyed && { "idempotency-key": `${random.nextFloat()}` }),
    ...wrong.headers,
  };
  const body = wrong.body ?? (route.body && validOf(route.body));
  const target = targetOf(route, wrong, transaction);
  // HEAD ends a stream after its first step.
  const answer = route.isStream
    ? { status: (await fetch(url + target, { method: "HEAD", headers })).status, body: undefined }
    : await ask(`${route.method} ${target}`, body, headers);
  if (isStep) await ask(`POST ${SHOP}/transactions/${transaction}/rollback`);
  if (answer.status !== 500) return undefined;
  return `${outcomeOf(answer)}: ${route.method} ${target.slice(0, 200)} ${body?.slice(0, 200)}`;
}

/** The values that each place gets with one seed. */
const VALUES_PER_PLACE = fixtureSize(1, 2);

test.for(seeds(1))(
  "no wrong value in the path, the query or the body of any route makes the server fail (seed %i)",
  async (seed) => {
    await using world = await startWorld();
    const random = createRandom(seed);
    const failures: (string | undefined)[] = [];
    for (const route of ROUTES) {
      await world.ask(`PUT ${SHOP}/collections/c/documents/n`, { n: 0 });
      for (const place of placesOf(route)) {
        for (let count = 0; count < VALUES_PER_PLACE; count++) {
          const wrong = place(VALUES[random.below(VALUES.length)]!);
          failures.push(await failureOf(world, random, route, wrong));
        }
      }
    }

    expect(failures.length).toBeGreaterThan(250 * VALUES_PER_PLACE);
    expect(failures.filter(Boolean)).toEqual([]);
  },
);

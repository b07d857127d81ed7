/** On real sockets: signatures are checked on other threads, for which a simulation does not wait. */
import { createHmac } from "node:crypto";
import { type Environment, MemoryDisk } from "@kvs/env";
import { createNodeEnvironment } from "@kvs/node";
import { Server } from "@kvs/server";
import { EngineDatabases } from "@kvs/server/testing";
import { expect, onTestFinished, test } from "vitest";
import { type ClientOptions } from "../src/client-options.ts";
import { connect } from "../wiring/connect.ts";

const SECRET = Buffer.alloc(32, 7);
const PATIENT = { timeout: 120_000 };

const encode = (value: object): string => Buffer.from(JSON.stringify(value)).toString("base64url");

/** A server whose wall clock the test sets, and the issuer of its JWTs, which last two seconds. */
async function newWorld() {
  const state = { nowS: Math.floor(Date.now() / 1000), roles: ["write"], org: "red" };
  const real = createNodeEnvironment();
  const clock = {
    monotonicMs: () => real.clock.monotonicMs(),
    wallMs: () => state.nowS * 1000,
    schedule: real.clock.schedule.bind(real.clock),
    defer: real.clock.defer.bind(real.clock),
  };
  const environment: Environment = { ...real, clock, disk: new MemoryDisk() };
  const keys = () =>
    Promise.resolve(JSON.stringify({ kty: "oct", k: SECRET.toString("base64url") }));
  const jwt = {
    issuer: "issuer",
    audience: "kvs",
    algorithms: ["HS256"],
    keys,
    clockToleranceMs: 0,
  };
  const databases = new EngineDatabases(environment);
  const server = await Server.start(environment, {
    databases,
    port: 0,
    login: { jwt },
    ruledLimits: { queryMs: 0, lifetimeMs: 0 },
  });
  onTestFinished(() => server.close());
  const issue = (): string => {
    const claims = {
      iss: "issuer",
      aud: "kvs",
      sub: "ann",
      exp: state.nowS + 2,
      roles: state.roles,
      org: state.org,
    };
    const signed = `${encode({ alg: "HS256" })}.${encode(claims)}`;
    return `${signed}.${createHmac("sha256", SECRET).update(signed).digest("base64url")}`;
  };
  return {
    state,
    issue,
    metric: (name: string) => Number(new RegExp(`^${name} (.*)$`, "m").exec(server.metrics())![1]),
    connect: (options: ClientOptions) =>
      connect(`kvs://127.0.0.1:${server.port}/app`, { timeoutMs: PATIENT.timeout, ...options }),
  };
}

test("a function's JWT is renewed on the open connection, so that a transaction outlasts the first one", async () => {
  const { state, issue, metric, connect: open } = await newWorld();
  await using database = await open({ jwt: issue });
  const transaction = await database.begin();
  await transaction.put("key", 1);

  state.nowS += 1;
  const logins = metric("kvs_logins_total");
  await expect.poll(() => metric("kvs_logins_total"), PATIENT).toBeGreaterThan(logins + 1);
  state.nowS += 1;
  await transaction.commit();

  expect(await database.kv.get("key")).toBe(1);
  expect(database.whoami()).toEqual({ type: "jwt", name: "ann", method: "jwt", roles: ["write"] });
});

test("a JWT may end with the line break of its file", async () => {
  const { issue, connect: open } = await newWorld();

  await using fromText = await open({ jwt: `${issue()}\n` });
  await using fromFunction = await open({ jwt: () => `${issue()}\r\n` });

  expect([fromText.whoami().name, fromFunction.whoami().name]).toEqual(["ann", "ann"]);
});

test("a JWT with other roles takes effect on a new connection", async () => {
  const { state, issue, connect: open } = await newWorld();
  await using database = await open({ jwt: () => Promise.resolve(issue()) });

  state.roles = ["read"];
  await expect.poll(() => database.whoami().roles, PATIENT).toEqual(["read"]);

  await expect(database.kv.put("key", 1)).rejects.toMatchObject({ code: "FORBIDDEN" });
});

test("a renewed JWT brings its claims to later requests, and leaves the connection open", async () => {
  const { state, issue, connect: open } = await newWorld();
  state.roles = ["admin"];
  await using admin = await open({ jwt: issue() });
  await admin.collection("tasks").insertMany([{ org: "red" }, { org: "blue" }]);
  await admin.collection("tasks").setRules({ read: { org: "$$user.org" } });
  state.roles = ["ruled@app"];
  await using database = await open({ jwt: issue });
  const transaction = await database.begin();

  state.org = "blue";

  await expect.poll(() => database.collection("tasks").distinct("org"), PATIENT).toEqual(["blue"]);
  expect(await transaction.collection("tasks").distinct("org")).toEqual(["red"]);
});

test("the refusal of one JWT does not apply to the next that the function gives", async () => {
  const { state, issue, connect: open } = await newWorld();
  let isSigned = true;
  await using database = await open({ jwt: () => (isSigned ? issue() : "not.a.jwt") });
  isSigned = false;
  state.nowS += 2;
  await expect.poll(() => database.kv.get("key").catch(String), PATIENT).toContain("is not signed");

  isSigned = true;

  expect(await database.kv.get("key")).toBeUndefined();
});

test("a JWT that is a text works until it expires, and a function that fails says so", async () => {
  const { state, issue, connect: open } = await newWorld();
  await using database = await open({ jwt: issue() });
  await database.kv.put("key", 1);
  const cause = new Error("the issuer is down");

  state.nowS += 2;

  await expect(database.kv.get("key")).rejects.toThrow(/the JWT has expired/);
  await expect(open({})).rejects.toThrow(/requires a login/);
  await expect(open({ jwt: () => Promise.reject(cause) })).rejects.toMatchObject({ cause });
});

test.each([
  [undefined, "did not return a JWT; is the user signed in?"],
  [{ data: { token: "secret" } }, "returned an object, but must return the JWT as a string"],
])("a function that gives %j in place of a JWT is told so", async (given, message) => {
  const { connect: open } = await newWorld();

  await expect(open({ jwt: () => given as never })).rejects.toThrow(message);
});

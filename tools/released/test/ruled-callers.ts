/** A released node serves no ruled caller, and no rules are stored beside one. */
import { createHmac } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { connect } from "@kvs/client";
import { type DocumentRules, migrate } from "@kvs/protocol";
import { ServerProcess } from "@kvs/server-app/testing";
import { expect, onTestFinished, vi } from "vitest";
import { PATIENCE_MS, RunningNodes, type ServerProgram } from "./running-nodes.ts";

const SECRET = Buffer.alloc(32, 7);

/** The first release has no logins. */
export async function askReleasedUnderRules(
  folder: string,
  program: ServerProgram,
  format: number,
): Promise<void> {
  const keys = join(folder, "keys.json");
  writeFileSync(keys, JSON.stringify({ kty: "oct", k: SECRET.toString("base64url") }));
  const login = [
    "--jwt-issuer=i",
    "--jwt-audience=a",
    "--jwt-algorithms=HS256",
    `--jwt-keys-file=${keys}`,
  ];
  const server = await ServerProcess.start({
    dataDir: join(folder, "data"),
    program,
    flags: format > 1 ? login : [],
  });
  onTestFinished(async () => void (await server.stop("SIGKILL")));
  const connectAs = (role: string): ReturnType<typeof connect> =>
    connect(server.url, { timeoutMs: PATIENCE_MS, ...(format > 1 && { jwt: jwtFor(role) }) });
  await using db = await connectAs("admin");
  await db.collection("tasks").insert({ _id: "a" });
  const ada = db.as({ sub: "ada" });
  const tasks = ada.collection("tasks");

  for (const call of [
    () => tasks.find().toArray(),
    () => tasks.count({}, { consistency: "local" }),
    () => tasks.find().live()[Symbol.asyncIterator]().next(),
    () => tasks.delete("a"),
    () => ada.begin(),
  ])
    await expect(call()).rejects.toThrow("the server does not support document rules");
  await expect(db.collection("tasks").setRules({})).rejects.toThrow(/upgrade it|newer server/);
  expect(await db.collection("tasks").count()).toBe(1);
  if (format === 1) return;

  await using ruled = await connectAs("ruled@default");
  await expect(ruled.collection("tasks").count()).rejects.toThrow("FORBIDDEN");
  const url = `http://${new URL(server.url).host}/v1/databases/default/collections/tasks/documents/a?as={}`;
  const answer = await fetch(url, { headers: { authorization: `Bearer ${jwtFor("admin")}` } });
  expect([400, 404]).toContain(answer.status);
}

export async function setRulesWhileHalfUpgraded(
  folder: string,
  released: ServerProgram,
): Promise<void> {
  await using nodes = await RunningNodes.start(folder, ["n1"]);
  await nodes.join("n2", released);
  await using db = await connect(nodes.url, { timeoutMs: PATIENCE_MS });
  await db.collection("tasks").insertMany([{ owner: "ada" }, { owner: "bob" }]);
  const setRules = (): Promise<unknown> =>
    db.collection("tasks").setRules({ read: { owner: "$$user.sub" } });

  await vi.waitFor(async () => {
    if ((await nodes.whenWhole()) !== "n1") await db.cluster().transferLeadership("n1");
    await expect(setRules()).rejects.toThrow(/CLUSTER_VERSION.*n2/);
  }, PATIENCE_MS);
  await nodes.stop("n2");
  await nodes.start("n2");

  await vi.waitFor(setRules, PATIENCE_MS);
  expect(await db.as({ sub: "ada" }).collection("tasks").count()).toBe(1);
}

const EXTENDED: readonly DocumentRules[] = [
  { read: {}, write: false },
  { read: { end: { $gt: "$$NOW" } } },
  { read: { owner: { $toObjectId: "$$user.sub" } } },
  { read: {}, write: {}, delete: false },
];

export async function extendRulesWhileHalfUpgraded(
  folder: string,
  released: ServerProgram,
): Promise<void> {
  await using nodes = await RunningNodes.start(folder, ["n1"]);
  await nodes.join("n2", released);
  await using db = await connect(nodes.url, { timeoutMs: PATIENCE_MS });
  const tasks = db.collection("tasks");
  await tasks.insert({ _id: "a" });
  await vi.waitFor(() => tasks.setRules({ read: {} }), PATIENCE_MS);

  for (const [leader, refusal] of [
    ["n1", /CLUSTER_VERSION.*n2/],
    ["n2", /BAD_OPTION|QUERY_BAD_OPERAND|QUERY_UNKNOWN_OPERATOR/],
  ] as const) {
    await vi.waitFor(async () => {
      if ((await nodes.whenWhole()) !== leader) await db.cluster().transferLeadership(leader);
      for (const rules of EXTENDED) await expect(tasks.setRules(rules)).rejects.toThrow(refusal);
      const definition = { collections: { notes: { rules: EXTENDED[0]! } } };
      await expect(migrate(db, definition)).rejects.toThrow(refusal);
    }, PATIENCE_MS);
  }
  expect(await tasks.rules()).toEqual({ read: {} });
  await nodes.stop("n2");
  await nodes.start("n2");

  await vi.waitFor(() => tasks.setRules(EXTENDED.at(-1)!), PATIENCE_MS);
  await expect(db.as({}).collection("tasks").delete("a")).rejects.toThrow(
    'the "delete" rule is false',
  );
}

function jwtFor(role: string): string {
  const signed = [{ alg: "HS256" }, { iss: "i", aud: "a", sub: "ada", exp: 2 ** 32, roles: [role] }]
    .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
    .join(".");
  return `${signed}.${createHmac("sha256", SECRET).update(signed).digest("base64url")}`;
}

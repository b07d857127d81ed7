import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@kvs/client";
import { open } from "@kvs/query";
import { ServerProcess, freePorts } from "@kvs/server-app/testing";
import { MongoClient } from "mongodb";
import { expect, onTestFinished, test, vi } from "vitest";
import { runKvsctl } from "./real-kvsctl.ts";

const PASSWORD = "correct horse battery";
const CURRENT = { standby: { role: "standby", state: "following" }, follower: { lag_seconds: 0 } };
const PATIENCE = { timeout: 60_000, interval: 100 };

/** Two sites of one server each, called a and b. */
async function twoSites(login = "") {
  const folder = mkdtempSync(join(tmpdir(), "kvs-standby-"));
  const [a, b, ...gateways] = await freePorts(4);
  const ports = { a: a!, b: b! };
  const started: ServerProcess[] = [];
  onTestFinished(async () => {
    await Promise.all(started.map((server) => server.stop("SIGKILL")));
    rmSync(folder, { recursive: true, force: true });
  });
  const url = (site: "a" | "b", as = login): string => `kvs://${as}127.0.0.1:${ports[site]}`;
  const run = (site: "a" | "b", ...words: string[]) =>
    runKvsctl([...words, "--url", url(site), "--timeout", "60000"], { cwd: folder });
  const health = async (site: "a" | "b"): Promise<unknown> => {
    const authorization = `Basic ${btoa(decodeURIComponent(login.slice(0, -1)))}`;
    const headers = login === "" ? {} : { authorization };
    return (await fetch(`http://127.0.0.1:${ports[site]}/health`, { headers })).json();
  };
  return {
    folder,
    ports,
    gateways: gateways.map(String) as [string, string],
    url,
    run,
    start: (site: "a" | "b", ...flags: string[]) =>
      ServerProcess.start({
        dataDir: join(folder, site),
        flags: ["--port", String(ports[site]), ...flags],
        spawned: (server) => started.push(server),
      }),
    untilHealth: (site: "a" | "b", wanted: object) =>
      vi.waitFor(async () => expect(await health(site)).toMatchObject(wanted), PATIENCE),
  };
}

test("sites with logins switch under a client, and the old primary follows", async () => {
  const admin = `root:${encodeURIComponent(PASSWORD)}@`;
  const { folder, ports, url, run, start, untilHealth } = await twoSites(admin);
  const secret = join(folder, "secret");
  writeFileSync(secret, `${PASSWORD}\n`);
  const of = (site: "a" | "b"): string[] => [
    "--standby-of",
    url(site, "site@"),
    "--standby-secret-file",
    secret,
  ];
  let a = await start("a", "--first-admin", "root", "--first-admin-password-file", secret);
  {
    await using database = await connect(url("a"));
    await database.users().create("site", { password: PASSWORD, roles: ["backup"] });
  }
  await a.stop();
  a = await start("a", ...of("b"));
  await start("b", ...of("a"));
  await untilHealth("b", { standby: { role: "standby", state: "following" } });
  expect((await run("b", "standby", "status")).stdout).toMatch(/node-1 .* standby .* following/);
  expect((await run("b", "standby", "promote")).stderr).toMatch(/cannot be fenced.*fence/);

  await using client = await connect(`${url("a")},127.0.0.1:${ports.b}`, { timeoutMs: 60_000 });
  await client.users().setRole("switch", [{ access: "admin", operations: ["fence"] }]);
  await client.users().grant("site", "switch");
  await client.collection("tasks").setRules({ read: { owner: "$$user.sub" } });
  let count = 0;
  const promoting = { isOver: false };
  const writing = (async () => {
    while (!promoting.isOver) await client.kv.put(["n", count++], true, { ifVersion: 0 });
  })();
  const promoted = await run("b", "standby", "promote");
  promoting.isOver = true;
  await writing;

  expect(promoted.stdout, promoted.stderr).toMatch(/No write was lost/);
  expect(await client.kv.scan({ prefix: ["n"] }).toArray()).toHaveLength(count);
  expect(await client.collection("tasks").rules()).toEqual({ read: { owner: "$$user.sub" } });
  await untilHealth("a", CURRENT);

  await a.stop();
  await expect(
    open(join(folder, "a")).then(async (own) => own.kv.put("own", 1).finally(() => own.close())),
  ).rejects.toThrow(/server/);
}, 300_000);

test(
  "a standby of a backup target is promoted under a MongoDB driver, and continues the backup",
  { tags: "deep", timeout: 300_000 },
  async () => {
    const { folder, gateways, url, run, start, untilHealth } = await twoSites();
    const gateway = (own: 0 | 1): string[] => [
      "--mongodb-port",
      gateways[own],
      "--mongodb-other-site",
      `127.0.0.1:${gateways[1 - own]}`,
    ];
    const target = join(folder, "target");
    await start("a", "--backup-to", target, ...gateway(0));
    const standby = ["--standby-of", target, "--standby-poll-interval", "1h"];
    await start("b", "--backup-to", target, ...standby, ...gateway(1));
    await untilHealth("b", { standby: { state: "following" } });
    expect((await run("b", "standby", "promote")).stderr).toMatch(
      /does not contain a fence.*--primary/,
    );
    await using driver = new MongoClient(`mongodb://127.0.0.1:${gateways[0]}/?replicaSet=kvs`);
    const orders = driver.db("shop").collection("orders");
    await orders.insertOne({ site: "a" });

    const promoted = await run("b", "standby", "promote", "--primary", url("a"), "--json");

    expect(JSON.parse(promoted.stdout)).toMatchObject({ isPlanned: true });
    await orders.insertOne({ site: "b" });
    expect(await orders.distinct("site")).toEqual(["a", "b"]);
    expect((await run("a", "cluster", "status")).stdout).toMatch(/does not accept writes/);
    await untilHealth("a", { standby: { role: "fenced" } });
    await untilHealth("b", { backup: { state: "ok", timeline: 2 } });
  },
);

test(
  "sites with authorities of their own switch over TLS",
  { tags: "deep", timeout: 300_000 },
  async () => {
    const { folder, ports, start } = await twoSites();
    const kvsctl = async (site: string, ...words: string[]): Promise<string> => {
      const ending = await runKvsctl(words, { cwd: join(folder, `${site}-tls`) });
      expect(ending.exitCode, ending.stderr).toBe(0);
      return ending.stdout;
    };
    const file = (site: string, name: string) => join(folder, `${site}-tls`, "certificates", name);
    const url = (site: "a" | "b") => `kvss://127.0.0.1:${ports[site]}`;
    const ask = (site: "a" | "b", ...words: string[]) =>
      kvsctl(
        site,
        ...words,
        "--url",
        url(site),
        "--tls-authority-file",
        file(site, "authority.pem"),
      );
    const serve = (site: "a" | "b", ...flags: string[]) =>
      start(
        site,
        ...`--node-id ${site} --network-encryption required`.split(" "),
        `--tls-certificate-file=${file(site, `node-${site}.pem`)}`,
        `--tls-key-file=${file(site, `node-${site}.key`)}`,
        `--tls-authority-file=${file(site, "authority.pem")}`,
        ...flags,
      );
    for (const site of ["a", "b"]) {
      mkdirSync(join(folder, `${site}-tls`));
      await kvsctl(site, "certificate", "create-authority");
      await kvsctl(site, "certificate", "create-node", site, "--host", "127.0.0.1");
    }
    await serve("a");
    await ask("a", "put", "greeting", "1");
    await serve(
      "b",
      "--standby-of",
      url("a"),
      "--standby-authority-file",
      file("a", "authority.pem"),
    );
    await vi.waitFor(() => ask("b", "get", "greeting"), PATIENCE);

    expect(await ask("b", "standby", "promote", "--timeout", "60000")).toMatch(/No write was lost/);
    expect(await ask("a", "standby", "status")).toMatch(/fenced/);
  },
);

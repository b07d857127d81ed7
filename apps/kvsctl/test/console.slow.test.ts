import { connect } from "@kvs/client";
import { open, openWith } from "@kvs/query";
import { type Ending, ServerProcess } from "@kvs/server-app/testing";
import { SharedFolder } from "@kvs/sharing";
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { runKvsctl } from "./real-kvsctl.ts";

const folder = mkdtempSync(join(tmpdir(), "kvsctl-console-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

interface RunningConsole {
  readonly origin: string;
  /** The codes of the links that it has printed. */
  codes(this: void): string[];
  ask(this: void, line: string, bearer?: string, body?: string): Promise<Response>;
  /** Uses the first link. */
  logIn(): Promise<string>;
  stop(signal: NodeJS.Signals): Promise<Ending>;
}

async function startConsole(dataDir: string, ...flags: string[]): Promise<RunningConsole> {
  const started = Promise.withResolvers<(signal: NodeJS.Signals) => void>();
  let printed = "";
  const ended = runKvsctl(["console", "--data-dir", dataDir, ...flags], {
    cwd: folder,
    onStdout(text, kill) {
      printed = text;
      if (/code=\w+\n/.test(text)) started.resolve(kill);
    },
  });
  void ended.then(({ stderr }) => started.reject(new Error(stderr)));
  const kill = await started.promise;
  const stop = (signal: NodeJS.Signals): Promise<Ending> => (kill(signal), ended);
  onTestFinished(async () => void (await stop("SIGKILL")));
  const [origin] = /http:\/\/127\.0\.0\.1:\d+/.exec(printed)!;
  const codes = (): string[] => Array.from(printed.matchAll(/code=(\w+)\n/g), ([, code]) => code!);
  const ask: RunningConsole["ask"] = (line, bearer, body) => {
    const [method, path] = line.split(" ") as [string, string];
    const headers = bearer === undefined ? {} : { authorization: `Bearer ${bearer}` };
    return fetch(`${origin}/v1${path}`, { method, headers, ...(body !== undefined && { body }) });
  };
  const logIn = async (): Promise<string> =>
    ((await (await ask("POST /login", codes()[0])).json()) as { token: string }).token;
  return { origin, codes, ask, logIn, stop };
}

test.each(["SIGINT", "SIGKILL"] as const)(
  "a link lets one tab change a program's folder, which the program has again after %s",
  async (signal) => {
    const before = await open(join(folder, signal));
    await before.kv.put("a", 1);
    await before.close();
    const files = readdirSync(join(folder, signal));
    const running = await startConsole(signal);
    const { ask, codes } = running;

    const token = await running.logIn();

    expect((await ask("PUT /databases/default/keys/b", token, "2")).status).toBe(200);
    const refused = [
      await ask("POST /login", codes()[0]),
      await ask("GET /databases/default/keys/a"),
    ];
    expect(refused.map(({ status }) => status)).toEqual([401, 401]);
    await expect(connect(running.origin.replace("http", "kvs"))).rejects.toMatchObject({
      code: "UNAUTHENTICATED",
    });
    await expect.poll(codes).toHaveLength(2);
    expect((await ask("POST /login", codes()[1])).status).toBe(200);
    expect(await running.stop(signal)).toMatchObject({
      exitCode: signal === "SIGINT" ? 0 : null,
      stderr: "",
    });
    await using after = await open(join(folder, signal));
    await after.kv.put("c", 3);
    expect([await after.kv.get("a"), await after.kv.get("b")]).toEqual([1, 2]);
    expect(readdirSync(join(folder, signal))).toEqual(files);
  },
);

test("a server's folder is refused while the server runs, and stays the server's with its keys and accounts", async () => {
  const keyFile = join(folder, "master.key");
  writeFileSync(keyFile, `main ${Buffer.alloc(32, 7).toString("base64")}\n`, { mode: 0o600 });
  const options = { dataDir: join(folder, "served"), flags: ["--encryption-key-file", keyFile] };
  const first = await ServerProcess.start(options);
  onTestFinished(async () => void (await first.stop("SIGKILL")));
  await expect(startConsole("served", "--key-file", keyFile)).rejects.toThrow(
    /served is in use by.*the server's own port/,
  );
  await first.stop();
  await expect(startConsole("served")).rejects.toThrow("--key-file");

  const running = await startConsole("served", "--key-file", keyFile);
  const user = JSON.stringify({ password: "a long password", roles: ["admin"] });
  expect((await running.ask("PUT /users/ann", await running.logIn(), user)).status).toBe(204);
  expect(await running.stop("SIGTERM")).toMatchObject({ exitCode: 0, stderr: "" });

  const second = await ServerProcess.start(options);
  onTestFinished(async () => void (await second.stop("SIGKILL")));
  await using db = await connect(second.url, {
    user: "ann",
    password: "a long password",
    timeoutMs: 120_000,
  });
  expect(await db.kv.get("a")).toBeUndefined();
});

test("the console and other commands read and write a folder that an application has open as shared", async () => {
  await using db = await openWith(
    (...given) => SharedFolder.open(...given),
    join(folder, "shared"),
    { shared: true },
  );
  await db.collection("people").insert({ name: "Ada" });
  const running = await startConsole("shared");
  const headers = {
    authorization: `Bearer ${await running.logIn()}`,
    "idempotency-key": "one click",
  };
  const request = { method: "POST", headers, body: '{"name":"Grace"}' };
  const insert = async (): Promise<unknown> =>
    (
      await fetch(`${running.origin}/v1/databases/default/collections/people/documents`, request)
    ).json();

  const answers = [await insert(), await insert()];
  const script = "await db.people.insert({name: 'Alan'}); await db.people.count()";
  const shell = await runKvsctl(["shell", "--data-dir", "shared", "--write", "--eval", script], {
    cwd: folder,
  });

  expect(answers[0]).not.toHaveProperty("error");
  expect(answers[1]).toEqual(answers[0]);
  expect(shell).toMatchObject({ exitCode: 0, stdout: "3\n", stderr: "" });
  expect(await db.collection("people").count()).toBe(3);
  expect(await running.stop("SIGINT")).toMatchObject({ exitCode: 0, stderr: "" });
});

test("the console does not list the cluster's own database, which a restored folder has", async () => {
  for (const database of ["_cluster", "shop"]) {
    await using db = await open(join(folder, "restored"), { database });
    await db.kv.put("a", 1);
  }
  const running = await startConsole("restored");

  const answer = await running.ask("GET /databases", await running.logIn());

  expect(await answer.json()).toEqual(["shop"]);
});

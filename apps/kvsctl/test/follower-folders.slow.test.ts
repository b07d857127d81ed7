import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@kvs/client";
import { ServerProcess, freePorts } from "@kvs/server-app/testing";
import { expect, onTestFinished, test, vi } from "vitest";
import { contentsOf } from "./folder-contents.ts";
import { WarmKvsctl } from "./warm-kvsctl.ts";

const PATIENCE = { timeout: 120_000, interval: 100 };

test("the folder of a read replica or a standby is never written, and is read only as possibly stale", async () => {
  const folder = mkdtempSync(join(tmpdir(), "kvsctl-followers-"));
  const kvsctl = new WarmKvsctl();
  const started: ServerProcess[] = [];
  onTestFinished(async () => {
    await Promise.all([kvsctl.stop(), ...started.map((server) => server.stop("SIGKILL"))]);
    rmSync(folder, { recursive: true, force: true });
  });
  const ports = await freePorts(3);
  const start = (name: string, ...flags: string[]): Promise<ServerProcess> =>
    ServerProcess.start({
      dataDir: join(folder, name),
      flags: ["--node-id", name, "--port", `${ports.pop()!}`, ...flags],
      spawned: (server) => started.push(server),
    });
  const primary = await start("primary");
  await using db = await connect(primary.url, { timeoutMs: PATIENCE.timeout });
  await db.kv.put("greeting", "hello");
  const { token } = await db.cluster().addNode();
  const joining = ["--join", `127.0.0.1:${primary.port}`, "--join-token", token];
  const followers = await Promise.all([
    start("replica", "--read-replica", ...joining),
    start("standby", "--standby-of", primary.url),
  ]);
  for (const follower of followers) {
    await vi.waitFor(async () => {
      await using own = await connect(follower.url, {
        directConnection: true,
        consistency: "local",
      });
      expect(await own.kv.get("greeting")).toBe("hello");
    }, PATIENCE);
    await follower.stop();
  }

  for (const [name, kind] of [
    ["replica", "a read replica"],
    ["standby", "a standby"],
  ] as const) {
    const run = (...words: string[]) => kvsctl.run([...words, "--data-dir", name], { cwd: folder });
    const before = contentsOf(join(folder, name));

    const written = await run("shell", "--write", "--eval", "db.kv.put('greeting', 'other')");
    const newest = await run("get", "greeting");
    const local = await run("get", "greeting", "--consistency", "local");

    expect(written.stderr).toContain(`belongs to ${kind}`);
    expect(newest.stderr).toMatch(new RegExp(`belongs to ${kind}.*--consistency local`));
    expect(local.stdout, local.stderr).toContain("hello");
    expect(contentsOf(join(folder, name))).toEqual(before);
  }
}, 300_000);

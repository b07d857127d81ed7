import { chownSync, createReadStream, mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createNodeEnvironment } from "@kvs/node";
import { ReplicatedNode } from "@kvs/server";
import { Store, restoreCopy } from "@kvs/txn";
import { expect, onTestFinished, test } from "vitest";
import { contentsOf } from "./folder-contents.ts";
import { WarmKvsctl } from "./warm-kvsctl.ts";

test("copy leaves a server's folder of an earlier release as it is, and its copy has that format", async () => {
  const folder = mkdtempSync(join(tmpdir(), "kvsctl-copy-"));
  const kvsctl = new WarmKvsctl();
  onTestFinished(async () => {
    await kvsctl.stop();
    rmSync(folder, { recursive: true, force: true });
  });
  const environment = createNodeEnvironment();
  const firstRelease = { ...environment, hooks: { ...environment.hooks, furtherFormats: -24 } };
  const node = await ReplicatedNode.open(firstRelease, {
    cluster: { nodeName: "n1", nodes: [{ name: "n1", host: "127.0.0.1", port: 1 }] },
    store: { path: join(folder, "data"), segmentBytes: 1 << 20 },
  });
  await (await node.open("default")).kv.put("greeting", "hello");
  await node.close();
  const before = contentsOf(join(folder, "data"));

  const copied = await kvsctl.run(["copy", "old.copy", "--data-dir", "data"], { cwd: folder });

  expect(copied.exitCode, copied.stderr).toBe(0);
  expect(contentsOf(join(folder, "data"))).toEqual(before);
  const path = join(folder, "restored");
  await restoreCopy(environment, createReadStream(join(folder, "old.copy")), path);
  await using store = await Store.open(environment, { path });
  expect(store.format).toBe(1);
});

// Only root can give a folder to another user.
test.skipIf(process.getuid?.() !== 0)(
  "root may copy another user's folder, but not write to it",
  async () => {
    const folder = mkdtempSync(join(tmpdir(), "kvsctl-copy-"));
    const kvsctl = new WarmKvsctl();
    onTestFinished(async () => {
      await kvsctl.stop();
      rmSync(folder, { recursive: true, force: true });
    });
    const run = (line: string) =>
      kvsctl.run([...line.split(" "), "--data-dir", "data"], { cwd: folder });
    mkdirSync(join(folder, "data"));
    await run("put greeting hello");
    chownSync(join(folder, "data"), 65_534, 65_534);
    const before = contentsOf(join(folder, "data"));

    const copied = await run("copy data.copy");
    const refused = [await run("put greeting bye"), await run("recover"), await run("check")];

    expect(copied.exitCode, copied.stderr).toBe(0);
    for (const { stderr } of refused) expect(stderr).toContain("sudo -u '#65534' kvsctl");
    expect(contentsOf(join(folder, "data"))).toEqual(before);
  },
);

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@kvs/client";
import { expect, onTestFinished, test } from "vitest";
import { LIMIT_SETTINGS } from "../../src/settings/limit-settings.ts";
import { ServerProcess } from "../../src/testing/server-process.ts";

test("a mistake in a list of networks, or too little memory, is refused with its cause", () => {
  const { networkAllow, limitQueryMemory } = LIMIT_SETTINGS;

  const list = networkAllow.schema.safeParse("10.0.0.0/8, 10.1.2.3/16");
  const memory = limitQueryMemory.schema.safeParse("16KB");

  expect(list.error?.issues).toHaveLength(1);
  expect(list.error?.issues[0]?.message).toContain("write 10.1.0.0/16");
  expect(memory.error?.issues[0]?.message).toContain("at least 1MB");
});

test("a server takes its limits from a file, and a client gets through them in order", async () => {
  const folder = mkdtempSync(join(tmpdir(), "kvs-limits-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const file = join(folder, "kvs.yaml");
  const settings = [
    "network: { allow: [127.0.0.0/8, '::1'] }",
    "limits: { address: { requests_per_second: 500, connections: 1 } }",
  ];
  writeFileSync(file, settings.join("\n"));
  const dataDir = join(folder, "data");
  const server = await ServerProcess.start({ dataDir, flags: ["--config", file] });
  onTestFinished(async () => void (await server.stop()));
  await using db = await connect(server.url, { timeoutMs: 120_000 });

  const written = await Promise.all(Array.from({ length: 800 }, (_, at) => db.kv.put("k", at)));

  const versions = written.map(({ version }) => version);
  expect(versions).toEqual(versions.toSorted((left, right) => left - right));
  expect(await db.kv.get("k")).toBe(799);
  await expect(connect(server.url)).rejects.toMatchObject({
    code: "RATE_LIMITED",
    details: { limit: "connections" },
  });
});

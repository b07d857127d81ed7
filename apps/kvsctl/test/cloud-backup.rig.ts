/** Backups and restores by the real programs, against MinIO, SeaweedFS and Azurite. */
import { randomBytes } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { newMasterKeyLine } from "@kvs/node/internal";
import { fileKeyProvider, open } from "@kvs/query";
import { freePorts } from "@kvs/server-app/testing";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import {
  CREDENTIALS,
  type CloudService,
  ISOLATION,
  SERVICES,
  startService,
  useTestCredentials,
} from "../../../tools/toolchain/rigs.services.ts";
import { followBackupPage } from "./backup-page.ts";
import { openShells } from "./page-shells.ts";
import { runKvsctl } from "./real-kvsctl.ts";

const variables = { ...ISOLATION, ...CREDENTIALS };

describe.each(SERVICES)("%s", (name) => {
  let service: CloudService;
  beforeAll(async () => {
    useTestCredentials();
    service = await startService(name);
  }, 1_200_000);
  afterAll(() => service.stop());

  test("the commands of docs/operating/backup.md print what it says", async () => {
    await followBackupPage(service.urlOf("backups/page"), variables);
  });

  test("an encrypted database of several parts is restored from its full backup and its log", async () => {
    const { folder: cwd } = await openShells();
    await writeFile(join(cwd, "keys"), `${newMasterKeyLine("one")}\n`, { mode: 0o600 });
    const encryption = { provider: fileKeyProvider(join(cwd, "keys")) };
    const backupTo = service.urlOf("backups/embedded");
    const stored = Array.from({ length: 240 }, () => randomBytes(75_000).toString("base64"));
    const kvsctl = async (...words: string[]): Promise<void> => {
      const ending = await runKvsctl([...words, "--from", backupTo, "--key-file", "keys"], {
        cwd,
        variables,
      });
      expect(ending.exitCode, ending.stderr).toBe(0);
    };
    {
      // This half is written without a backup, so it reaches the target in the full backup alone.
      await using early = await open(join(cwd, "source"), { encryption });
      for (let at = 0; at < 120; at++) await early.kv.put(at, stored[at]!);
    }
    await using source = await open(join(cwd, "source"), { encryption, backupTo });
    await source.continuousBackup!.flush();
    for (let at = 120; at < 240; at++) await source.kv.put(at, stored[at]!);
    await source.continuousBackup!.flush();

    // The source records its hash a moment after the full backup.
    await vi.waitFor(() => kvsctl("backup", "verify"), { timeout: 120_000 });
    await kvsctl("backup", "restore", "--data-dir", "restored");

    await using restored = await open(join(cwd, "restored"), { encryption });
    for (const [at, value] of stored.entries())
      expect((await restored.kv.get(at)) === value).toBe(true);
  });

  test("a standby follows the target alone, and is promoted with what it has", async () => {
    const { folder: cwd, shells } = await openShells();
    const [port] = await freePorts(1);
    const backupTo = service.urlOf("backups/followed");
    const local = ["--consistency", "local"];
    const kvsctl = async (...words: string[]): Promise<string> => {
      const ending = await runKvsctl([...words, "--url", `kvs://127.0.0.1:${port}`], { cwd });
      expect(ending.exitCode, ending.stderr).toBe(0);
      return ending.stdout.trim();
    };
    await using source = await open(join(cwd, "source"), { backupTo });
    await source.kv.put("early", 1);
    await source.continuousBackup!.flush();
    for (const [key, value] of Object.entries(variables))
      shells.remember(`export ${key}='${value}'`);
    await shells.start(`exec kvs-server --port ${port} --standby-of '${backupTo}'`, `:${port}`);
    await vi.waitFor(() => kvsctl("get", "early", ...local), { timeout: 120_000 });

    await source.kv.put("late", 2);
    await vi.waitFor(() => kvsctl("get", "late", ...local), { timeout: 120_000 });
    await kvsctl("standby", "promote", "--force");
    await kvsctl("put", "own", "3");

    expect([await kvsctl("get", "late"), await kvsctl("get", "own")]).toEqual(["2", "3"]);
  });
});

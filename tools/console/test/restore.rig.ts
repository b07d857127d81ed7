import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import {
  CREDENTIALS,
  ISOLATION,
  startService,
  useTestCredentials,
} from "../../toolchain/rigs.services.ts";
import { openConsole } from "./browser.ts";
import { runKvsctl, startServer, temporaryFolder } from "./servers.ts";

test.each([
  ["MinIO", "plain"],
  ["Azurite", "encrypted"],
] as const)(
  "the command that the page shows restores a backup from %s, %s",
  async (name, kind) => {
    onTestFinished(useTestCredentials());
    const service = await startService(name);
    onTestFinished(() => service.stop());
    const folder = temporaryFolder();
    const url = service.urlOf("backups/shop");
    const isEncrypted = kind === "encrypted";
    if (isEncrypted) {
      const key = await runKvsctl(folder, ["encryption-key", "create"]);
      writeFileSync(join(folder, "KEY_FILE"), key, { mode: 0o600 });
    }
    const server = await startServer({
      flags: [
        "--backup-to",
        url,
        ...(isEncrypted ? ["--encryption-key-file", join(folder, "KEY_FILE")] : []),
      ],
      variables: { ...ISOLATION, ...CREDENTIALS },
    });
    await server.call("PUT /databases/default/keys/a", 1);
    await server.call("POST /cluster/takeBackup");
    const page = await openConsole(`${server.origin}/#/backups`);

    const shown = await page.getByText(/^kvsctl backup restore/).innerText();
    await page.getByText("Add any URL parameters that you use in --backup-to").waitFor();
    const words = shown.split(" ").slice(1);
    await runKvsctl(
      folder,
      words.map((word) => (word.includes("://") ? word + new URL(url).search : word)),
    );

    const key = isEncrypted ? ["--key-file", "KEY_FILE"] : [];
    expect(await runKvsctl(folder, ["get", "a", "--data-dir", "restored", ...key])).toBe("1\n");
  },
  1_200_000,
);

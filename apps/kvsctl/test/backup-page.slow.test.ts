import { test } from "vitest";
import { followBackupPage } from "./backup-page.ts";

// They are written for a POSIX shell.
test.skipIf(process.platform === "win32")(
  "the commands of docs/operating/backup.md print what it says",
  async () => {
    await followBackupPage("backups/shop");
  },
);

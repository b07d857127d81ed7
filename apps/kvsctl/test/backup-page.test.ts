import { test } from "vitest";
import { followBackupPage } from "./backup-page.ts";

test("the commands of docs/operating/backup.md print what it says", async () => {
  await followBackupPage("backups/shop");
});

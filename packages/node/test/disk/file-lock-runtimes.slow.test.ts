import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { expect, onTestFinished, test, vi } from "vitest";
import { lockFile } from "../../src/disk/file-lock.ts";
import { tempFolder } from "../temp-folder.ts";

// macOS locks the file without SQLite.
test.runIf(process.platform !== "darwin")(
  "a held lock is DISK_LOCKED also where SQLite's error has no number",
  async () => {
    const ofDeno = Object.assign(new Error("database is locked"), { code: "ERR_SQLITE_ERROR" });
    const exec = vi.spyOn(DatabaseSync.prototype, "exec").mockImplementation(() => {
      throw ofDeno;
    });
    onTestFinished(() => exec.mockRestore());

    const locking = lockFile(join(await tempFolder(), "lock"));

    await expect(locking).rejects.toMatchObject({ code: "DISK_LOCKED" });
  },
);

test.runIf(process.platform !== "darwin")(
  "a runtime without SQLite, such as Bun 1.3, is told which runtimes can lock",
  async () => {
    const path = join(await tempFolder(), "lock");
    const load = vi.spyOn(process, "getBuiltinModule").mockReturnValue(undefined);
    onTestFinished(() => load.mockRestore());

    await expect(lockFile(path)).rejects.toMatchObject({
      code: "DISK_IO",
      message: expect.stringMatching(/no node:sqlite.*Bun 1\.5/),
    });
  },
);

test("importing the package does not load SQLite", () => {
  const script = `await import(${JSON.stringify(new URL("../../src/index.ts", import.meta.url))});
    const isLoaded = () => process.moduleLoadList.includes("NativeModule sqlite");
    const before = isLoaded();
    await import("node:sqlite");
    console.log(JSON.stringify([before, isLoaded()]));`;

  const printed = execFileSync(process.execPath, ["--input-type=module", "-e", script]);

  expect(JSON.parse(String(printed))).toEqual([false, true]);
});

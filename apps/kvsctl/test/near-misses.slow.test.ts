import { existsSync } from "node:fs";
import { join } from "node:path";
import type { Ending } from "@kvs/server-app/testing";
import { expect, test, vi } from "vitest";
import { servedKvsctl } from "./served-kvsctl.ts";

// The machine may be busy.
vi.setConfig({ testTimeout: 300_000, hookTimeout: 300_000 });

const kvsctl = servedKvsctl();

function run(line: string): Promise<Ending> {
  return kvsctl.run("--timeout", "120000", ...line.split(" "));
}

function hasFile(name: string): boolean {
  return existsSync(join(kvsctl.folder, name));
}

test.each(["list", "log"])(
  "`backup %s` without --from asks for the option and writes no file",
  async (verb) => {
    const ending = await run(`backup ${verb}`);

    expect(hasFile(verb)).toBe(false);
    expect(ending.exitCode).toBe(2);
    expect(ending.stderr).toContain("required option '--from <url>'");
  },
);

test.each(["create", "verify", "status", "show", "check", "delete", "verfy", "validate", "test"])(
  "`backup %s` fails and writes no file",
  async (verb) => {
    expect(await run(`backup ${verb}`)).toMatchObject({ exitCode: 2 });
    expect(hasFile(verb)).toBe(false);
  },
);

test("`backup create FILE` writes the file, and `backup FILE` names that command", async () => {
  expect(await run("backup create monday")).toMatchObject({ exitCode: 0 });
  expect(await run("backup tuesday")).toMatchObject({
    exitCode: 2,
    stderr: expect.stringContaining("Did you mean backup create,"),
  });

  expect(["monday", "tuesday", "create"].filter(hasFile)).toEqual(["monday"]);
});

test("`collection ls` does not suggest top-level commands", async () => {
  const ending = await run("collection ls");

  expect(ending.exitCode).toBe(2);
  expect(ending.stderr).not.toContain("scan");
});

test("`backup create verify` writes a file, and `backup restore` restores that file", async () => {
  expect(await run("backup create verify")).toMatchObject({ exitCode: 0 });
  expect(await run("backup restore")).toMatchObject({ exitCode: 2 });
  expect(await run("backup restore verify --data-dir restored")).toMatchObject({ exitCode: 0 });

  expect(["verify", "restored", "restore"].filter(hasFile)).toEqual(["verify", "restored"]);
});

test.each(["backup", "backup create", "copy", "diagnose", "standby export"])(
  "`%s help` prints the command's help and writes no file",
  async (command) => {
    const ending = await run(`${command} help`);

    expect(hasFile("help")).toBe(false);
    expect(ending).toEqual(await run(`${command} --help`));
  },
);

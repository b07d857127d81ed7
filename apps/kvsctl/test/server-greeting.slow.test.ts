import { describe, expect, test, vi } from "vitest";
import { type Shells, openShells } from "./page-shells.ts";

const PASSWORD = "a-long-password-of-ada";
const SERVER =
  "exec kvs-server --port 0 --data-dir data --memory 16MB --wal-segment-size 1MB --log-format text";
const WORKED = { exitCode: 0, output: expect.stringMatching(/hello.*world/) };

function start(shells: Shells, flags = ""): Promise<() => string> {
  return shells.start(`${SERVER} ${flags}`, "Press Ctrl-C to stop the server");
}

/** Runs the indented lines of the greeting. The variable stands for the person who answers the prompt for a password. */
function follow(shells: Shells, printed: string): ReturnType<Shells["run"]> {
  const lines = printed.slice(printed.indexOf("In another terminal")).match(/^ {2}.*/gm)!;
  return shells.run([`export KVS_PASSWORD=${PASSWORD}`, ...lines].join("\n"));
}

describe.skipIf(process.platform === "win32")("the commands that a server suggests work", () => {
  test("without a login, and with one after a restart that finds an account", async () => {
    const { shells } = await openShells();
    const open = await start(shells);
    expect(await follow(shells, `${open()}  kvsctl setup --user ada`)).toEqual(WORKED);
    await shells.stop("SIGTERM");

    const printed = await start(shells);

    expect(await follow(shells, printed().replace("=NAME", "=ada"))).toEqual(WORKED);
  });

  test("for the first administrator of its settings", async () => {
    const { shells } = await openShells();
    await shells.run(`echo ${PASSWORD} > password`);

    const printed = await start(shells, "--first-admin ada --first-admin-password-file password");

    expect(await follow(shells, printed())).toEqual(WORKED);
    expect(printed()).not.toContain(PASSWORD);
  });

  test("if it needs a login and has no account", async () => {
    const { shells } = await openShells();

    const printed = await start(shells, "--login required");

    const [code] = await vi.waitUntil(() => /--code [\da-f-]{29}/.exec(printed()), 120_000);
    expect(await follow(shells, printed().replace("--code CODE", code))).toEqual(WORKED);
  });
});

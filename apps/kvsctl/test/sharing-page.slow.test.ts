import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { open } from "@kvs/query";
import { freePorts } from "@kvs/server-app/testing";
import { expect, test } from "vitest";
import { ROOT, blocksOf, openShells, readPage } from "./page-shells.ts";

const KVSDB = pathToFileURL(join(ROOT, "apps/kvsdb/src/index.ts")).href;

// Its commands are written for a POSIX shell.
test.skipIf(process.platform === "win32")(
  "docs/sharing.md leads from a folder to a server, and back",
  async () => {
    const { folder, shells } = await openShells();
    const [port] = await freePorts(1);
    shells.remember(`export KVS_PORT=${port}`);
    const [, section = ""] = (await readPage("docs/sharing.md")).split("## Move from a folder");
    const [commands, program] = blocksOf(section).map(({ text }) => text);
    const code = program!.replace("kvsdb", KVSDB).replace(":5000", `:${port}`);
    await writeFile(join(folder, "served.mjs"), code);
    const before = await open(join(folder, "data"));
    await before.collection("counters").insert({ _id: "visits", total: 200 });
    await before.close();

    await shells.start(commands!.replace("kvs-server", "exec kvs-server"), '"message":"ready"');
    const served = await shells.run("node served.mjs");
    await shells.stop("SIGINT");

    expect(served).toEqual({ exitCode: 0, output: `${/\/\/ → (.*)/.exec(code)![1]}\n` });
    await using after = await open(join(folder, "data"));
    expect(await after.collection("counters").count()).toBe(1);
  },
  300_000,
);

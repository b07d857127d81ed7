import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { freePorts } from "@kvs/server-app/testing";
import { expect, test, vi } from "vitest";
import {
  type Block,
  type Shells,
  blocksOf,
  commandsOf,
  openShells,
  patternOf,
  readPage,
} from "./page-shells.ts";

/** The names under which the page tells its reader to save a block. */
const FILES: ReadonlyMap<string, string> = new Map([
  ["yaml", "kvs.yaml"],
  ["ts", "order.mts"],
]);

/** Commands that show a state which comes by itself: a leader, or a record that is written after its answer. */
const AWAITED = /kvsctl (cluster status|audit show)/;

/** Small files. */
const SERVER_VARIABLES = "export KVS_WAL_SEGMENT_SIZE=1MB";

// They are written for a POSIX shell.
test.skipIf(process.platform === "win32")(
  "the commands of docs/operating/security.md print what it says",
  { tags: "deep" },
  async () => {
    const { folder, shells } = await openShells();
    const blocks = await readBlocks(await freePorts(3));

    for (const { language, text } of blocks) {
      const file = FILES.get(language);
      if (file !== undefined) await writeFile(join(folder, file), text);
      else if (text.includes("kvs-server")) await startNodes(shells, text);
      else if (language === "sh") expect(await shells.run(text)).toMatchObject({ exitCode: 0 });
      else await followTranscript(shells, text);
    }

    expect(blocks.filter(({ language }) => language === "").length).toBeGreaterThan(3);
  },
);

/** The page's blocks of code, with these ports and this repository's client. */
async function readBlocks(ports: readonly number[]): Promise<Block[]> {
  const page = (await readPage("docs/operating/security.md"))
    .replaceAll(/:500([123])\b/g, (_all, node: string) => `:${ports[Number(node) - 1]}`)
    .replace('"kvsdb"', JSON.stringify(import.meta.resolve("@kvs/client")));
  return blocksOf(page);
}

async function startNodes(shells: Shells, commands: string): Promise<void> {
  const script = `${SERVER_VARIABLES}\n${commands.replace("kvs-server", "exec kvs-server")}`;
  const nodes = ["n1", "n2", "n3"].map((name) => script.replace("NODE=n1", `NODE=${name}`));
  await Promise.all(nodes.map((node) => shells.start(node, '"message":"ready"')));
}

/** Runs each line that begins with `$`, and compares what it prints with the lines below it. */
async function followTranscript(shells: Shells, transcript: string): Promise<void> {
  for (const { command, shown } of commandsOf(transcript)) {
    if (command.startsWith("export ")) {
      shells.remember(command);
      continue;
    }
    const check = async (): Promise<void> => {
      const { exitCode, output } = await shells.run(command);
      expect(output, command).toMatch(patternOf(shown));
      expect(exitCode, command).toBe(shown.startsWith("kvsctl: ") ? 1 : 0);
    };
    await (AWAITED.test(command)
      ? vi.waitFor(check, { timeout: 120_000, interval: 500 })
      : check());
  }
}

import { freePorts } from "@kvs/server-app/testing";
import { expect, vi } from "vitest";
import { blocksOf, commandsOf, openShells, patternOf, readPage } from "./page-shells.ts";

/** The version that the page shows. The reader takes the real one from the output of `backup log`. */
const SHOWN_VERSION = "257357982097408";
/** Commands that show a state which comes by itself, when the target has the last commit or the first hash. */
const AWAITED = /kvsctl backup (list|log|verify)/;

/**
 * Runs the commands of docs/operating/backup.md up to its section on files, and compares what they print.
 *
 * @param target Takes the place of the page's target.
 * @param variables Credentials for it.
 */
export async function followBackupPage(
  target: string,
  variables: Readonly<Record<string, string>> = {},
): Promise<void> {
  const { shells } = await openShells();
  const [port] = await freePorts(1);
  const all = {
    ...variables,
    KVS_PORT: port,
    KVS_URL: `kvs://127.0.0.1:${port}`,
    KVS_WAL_SEGMENT_SIZE: "1MB",
  };
  for (const [name, value] of Object.entries(all)) shells.remember(`export ${name}='${value}'`);
  shells.remember(`export TARGET='${target}'`);
  const [page = ""] = (await readPage("docs/operating/backup.md")).split("## Backups in one file");
  let version = "";
  let commands = 0;

  for (const { language, text } of blocksOf(page)) {
    if (language === "sh") {
      await shells.stop(); // the machine of the earlier server is lost
      await shells.start(
        text.replace(/^export TARGET=.*\n/, "").replace("kvs-server", "exec kvs-server"),
        '"message":"ready"',
      );
    }
    for (const { command, shown } of commandsOf(text)) {
      const check = async (): Promise<void> => {
        const { exitCode, output } = await shells.run(command.replace(SHOWN_VERSION, version));
        // Long work prints its progress.
        const printed = output.replaceAll(
          /^(?:full backup: |log: |documents: |building ).*\n/gm,
          "",
        );
        expect(printed, command).toMatch(patternOf(shown.replace(SHOWN_VERSION, "…")));
        expect(exitCode, command).toBe(0);
        version = /--at (\d+)/.exec(output)?.[1] ?? version;
      };
      await (AWAITED.test(command)
        ? vi.waitFor(check, { timeout: 120_000, interval: 500 })
        : check());
      commands++;
    }
  }

  expect(commands).toBeGreaterThan(8);
}

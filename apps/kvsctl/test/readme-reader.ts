/** Follows the README from top to bottom, in this checkout and in a new project. */
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { homedir, tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { freePorts } from "@kvs/server-app/testing";
import { expect, onTestFinished } from "vitest";
import { ROOT, Shells, readPage } from "./page-shells.ts";

const SERVER = /^(?:npm start|npx kvs-server)/;
const SERVER_READY = '"message":"ready"';
/** The other programs that run until Ctrl-C. */
const RESIDENT = /^npx kvsctl (?:demo|console)/;

interface Step {
  readonly place: "the clone" | "your project";
  readonly command: string;
  /** The source of the file that the command runs. */
  readonly program?: string;
}

/** Each line of a shell block and each program, with the place that the paragraph above it names. */
function stepsOf(page: string): Step[] {
  const blocks = [...page.matchAll(/^((?:.+\n)+)\n```(sh|js)\n([^]*?)\n```$/gm)];
  expect(blocks).toHaveLength(page.match(/^```(?:sh|js)$/gm)!.length);
  return blocks.flatMap(([, paragraph = "", language, text = ""]) => {
    const place = /\bin (the clone|your project)/i.exec(paragraph)?.[1] as Step["place"];
    expect(place, `the README must say where to run: ${text}`).toBeDefined();
    if (language === "sh") return text.split("\n").map((command) => ({ place, command }));
    return [{ place, command: /run `(node \S+)`/.exec(paragraph)![1]!, program: text }];
  });
}

/**
 * Runs every command but `npm test`. Only the placeholders and the ports are replaced.
 *
 * @param source What npm installs in place of `git+file:///path/to/kvs`.
 */
export async function followReadme(source: string): Promise<void> {
  const folder = await mkdtemp(join(tmpdir(), "kvs-readme-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  const project = join(folder, "my project");
  await mkdir(project);
  await writeFile(join(project, "package.json"), "{}");
  const [port, mongodbPort] = await freePorts(2);
  const page = (await readPage("README.md"))
    .replaceAll("git+file:///path/to/kvs", `"${source}"`)
    .replaceAll(":5000", `:${port}`)
    .replaceAll("port 27017", `port ${mongodbPort}`);
  let urlLine = `export KVS_URL=kvs://127.0.0.1:${port}`;
  let leaderPid = "";
  let server: Shells | undefined;
  let transcript = "";

  for (const { place, command, program } of stepsOf(page)) {
    if (command === "npm test") continue;
    const terminal = openTerminal(place === "the clone" ? ROOT : project);
    terminal.remember(urlLine);
    if (program !== undefined) await writeFile(join(project, command.split(" ")[1]!), program);

    if (SERVER.test(command)) {
      await server?.stop("SIGINT");
      server = terminal;
      // The contributor's own ./kvs-data must stay untouched.
      terminal.remember(`export KVS_PORT=${port} KVS_DATA_DIR="${join(folder, place)}"`);
      await terminal.start(command, SERVER_READY);
    } else if (RESIDENT.test(command)) {
      const output = (await terminal.start(command, "Ctrl-C"))();
      if (!command.includes("demo")) continue;
      urlLine = /export KVS_URL=.*/.exec(output)![0];
      leaderPid = /kill -9 (\d+)/.exec(output)![1]!;
    } else {
      const { exitCode, output } = await terminal.run(command.replace("LEADER_PID", leaderPid));
      expect(exitCode, `${command}\n${output}`).toBe(0);
      transcript += `$ ${command}\n${output}`;
    }
  }

  expect(transcript).toMatch(/-- get greeting\nput greeting .*\n\{"hello":"world"\}\n/);
  expect(transcript).toContain("name: 'Ada'");
  expect(transcript).toContain("$ node client.mjs\n1\n");
  expect(transcript).toMatch(/Quito.*EC/);
  expect(transcript).toMatch(/count cities\n\d{6}\n/);
  expect(transcript).toContain("$ node log.mjs\nhello\n");
  expect(transcript).toContain('$ npx kvsctl get greeting\n{"hello":"world"}\n');
}

/** A terminal without this checkout's programs on its path. It gets Ctrl-C when the test ends. */
function openTerminal(folder: string): Shells {
  const terminal = new Shells(folder, { hasGroups: true });
  onTestFinished(() => terminal.stop("SIGINT"));
  const system = process.env["PATH"]!.split(delimiter).filter((each) => !each.endsWith(".bin"));
  const path = [dirname(process.execPath), ...system];
  terminal.remember(`export HOME="${homedir()}" PATH="${path.join(delimiter)}"`);
  terminal.remember("export npm_config_audit=false npm_config_update_notifier=false");
  const authorities = process.env["NODE_EXTRA_CA_CERTS"];
  if (authorities !== undefined) terminal.remember(`export NODE_EXTRA_CA_CERTS="${authorities}"`);
  return terminal;
}

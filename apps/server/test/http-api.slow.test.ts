import { MemoryDisk } from "@kvs/env";
import { createNodeEnvironment } from "@kvs/node";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { loadConfig } from "../src/settings/load-config.ts";
import { runServer } from "../src/run-server.ts";

const PAGE = readFileSync(join(import.meta.dirname, "../../../docs/http.md"), "utf8");

async function start(more: object = {}): Promise<string> {
  const flags = { port: 0, dataDir: "data", memory: "16MB", walSegmentSize: "1MB", ...more };
  const environment = { ...createNodeEnvironment(), disk: new MemoryDisk() };
  const server = await runServer(environment, loadConfig({ variables: {}, flags }));
  onTestFinished(() => server.close());
  return `127.0.0.1:${server.port}`;
}

/** Runs the lines of a shell that the page uses: assignments, and `curl` with `-X`, `-H`, `-d` and `-N`. */
class Shell {
  readonly #variables = new Map<string, string>();

  async run(line: string): Promise<string> {
    const [, name, value] = /^(\w+)=(.*)$/.exec(line) ?? [];
    if (name === undefined) return this.#curl(line);
    const [, command] = /^\$\((.*) \| cut -d '"' -f 4\)$/.exec(value!) ?? [];
    this.#variables.set(
      name,
      command === undefined ? value! : (await this.#curl(command)).split('"')[3]!,
    );
    return "";
  }

  async #curl(line: string): Promise<string> {
    const expand = (text: string): string =>
      text.replaceAll(/\$(\w+)/g, (_, name: string) => this.#variables.get(name)!);
    const words = Array.from(
      line.matchAll(/'([^']*)'|"([^"]*)"|(\S+)/g),
      ([, single, double, bare]) => single ?? expand(double ?? bare!),
    );
    expect(words.shift()).toBe("curl");
    const headers = new Headers();
    const given = new Map<string, string>();
    for (let word; (word = words.shift()) !== undefined;) {
      if (word === "-H") headers.set(...(words.shift()!.split(": ") as [string, string]));
      else if (word === "-X" || word === "-d") given.set(word, words.shift()!);
      else given.set(word === "-N" ? word : "url", word);
    }
    const body = given.get("-d") ?? null;
    if (body !== null) headers.set("content-type", "application/x-www-form-urlencoded");
    const method = given.get("-X") ?? (body === null ? "GET" : "POST");
    const response = await fetch(given.get("url")!, { method, headers, body });
    return given.has("-N") ? untilFirstEvent(response) : (await response.text()).trim();
  }
}

async function untilFirstEvent({ body }: Response): Promise<string> {
  let text = "";
  for await (const part of body!.pipeThrough(new TextDecoderStream())) {
    text += part;
    const [upToEvent] = /^[^]*data: .*(?=\n)/.exec(text) ?? [];
    if (upToEvent !== undefined) return upToEvent;
  }
  return text;
}

test("the examples of docs/http.md answer what the page says", async () => {
  const page = PAGE.replaceAll("127.0.0.1:5000", await start());
  const lines = [...page.matchAll(/```sh\n([^]*?)\n```/g)].flatMap(([, block]) =>
    block!.split("\n"),
  );
  const shell = new Shell();
  const answers: [line: string, answer: string][] = [];
  const expected: unknown[] = [];

  for (const [at, line] of lines.entries()) {
    if (line.startsWith("#")) continue;
    const shown = /^# (.*)/.exec(lines[at + 1] ?? "")?.[1];
    const pattern = shown?.replaceAll(/[$()*+.?[\\\]^{|}]/g, "\\$&").replaceAll("…", "[^]*");
    answers.push([line, await shell.run(line)]);
    expected.push([
      line,
      pattern === undefined
        ? expect.not.stringContaining("error")
        : expect.stringMatching(`^${pattern}$`),
    ]);
  }

  expect(answers).toEqual(expected);
  expect(answers.length).toBeGreaterThan(15);
});

test("with the API off, its routes are not there", async () => {
  const address = await start({ httpApi: "off" });

  expect((await fetch(`http://${address}/v1/databases`)).status).toBe(404);
});

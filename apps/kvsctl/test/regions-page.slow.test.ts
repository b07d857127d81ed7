import { connect } from "@kvs/client";
import { freePorts } from "@kvs/server-app/testing";
import { MongoClient } from "mongodb";
import { expect, test, vi } from "vitest";
import { Shells, blocksOf, commandsOf, openShells, patternOf, readPage } from "./page-shells.ts";

const READY = '"message":"ready"';
/** A status shows a state that comes by itself. */
const AWAITED = { timeout: 120_000, interval: 300 };

type Site = "east" | "west";

/** The two machines of the page. Each runs one server at a time. */
class Sites {
  readonly #folder: string;
  readonly #ports: Readonly<Record<Site, number>>;
  readonly #running = new Map<Site, Shells>();

  constructor(folder: string, [east, west]: readonly number[]) {
    this.#folder = folder;
    this.#ports = { east: east!, west: west! };
  }

  get exports(): string {
    const { east, west } = this.#ports;
    return `export EAST=kvs://127.0.0.1:${east} WEST=kvs://127.0.0.1:${west}`;
  }

  /** Runs a command line of `kvs-server`, in place of the server that has its directory. */
  async start(line: string): Promise<void> {
    const site = /--data-dir (\w+)/.exec(line)![1] as Site;
    await this.kill(site);
    const shells = new Shells(this.#folder);
    this.#running.set(site, shells);
    shells.remember(`${this.exports} KVS_PORT=${this.#ports[site]} KVS_WAL_SEGMENT_SIZE=1MB`);
    await shells.start(`exec ${line}`, READY);
  }

  async kill(site: Site, signal?: NodeJS.Signals): Promise<void> {
    await this.#running.get(site)?.stop(signal);
  }
}

// They are written for a POSIX shell.
test.skipIf(process.platform === "win32")(
  "the commands of the standby in docs/operating/regions.md print what it says",
  { tags: "deep", timeout: 600_000 },
  async ({ onTestFinished }) => {
    const { folder, shells } = await openShells();
    const sites = new Sites(folder, await freePorts(2));
    onTestFinished(async () => void (await Promise.all([sites.kill("east"), sites.kill("west")])));
    shells.remember(sites.exports);
    const section = /^## A standby cluster\n.*?(?=^## |$(?![^]))/ms.exec(
      await readPage("docs/operating/regions.md"),
    )![0];
    const [planned = "", disaster = ""] = section.split("### The primary site is gone");
    const check = async (command: string, shown: string): Promise<void> => {
      const { exitCode, output } = await shells.run(command);
      expect(output, command).toMatch(patternOf(shown));
      expect(exitCode, command).toBe(Number(shown.includes("--force promotes")));
    };
    const untilShown = (command: string, shown: string): Promise<void> =>
      vi.waitFor(() => check(command, shown), AWAITED);
    let commands = 0;
    const follow = async (part: string): Promise<void> => {
      for (const { language, text } of blocksOf(part)) {
        if (language === "sh") await sites.start(text.replace(/^export .*\n/, ""));
        for (const { command, shown } of commandsOf(text)) {
          await (command.includes("standby status") ? untilShown : check)(command, shown);
          commands++;
        }
      }
    };
    const find = (url: string): string => `kvsctl find orders --json --url "${url}"`;

    await sites.start("kvs-server --data-dir east");
    await follow(planned);
    await untilShown('kvsctl standby status --url "$WEST"', "…\n… standby │ following │ …\n…\n");
    // A standby follows before it has the new primary's first commit. Without that commit, the fork would lie before the primary's log.
    await check(`kvsctl insert notes '{"_id":"switched"}' --url "$EAST"`, "…\n");
    await untilShown('kvsctl find notes --json --url "$WEST"', '{"_id":"switched"}\n');
    await sites.kill("west", "SIGTERM");
    await check(`kvsctl insert orders '{"_id":"A-2"}' --url "$EAST"`, "…\n");
    await sites.kill("east");
    await sites.start('kvs-server --data-dir west --standby-of "$EAST"');
    await follow(disaster);

    await check(`kvsctl insert orders '{"_id":"A-3"}' --url "$WEST"`, "…\n");
    await untilShown(find("$EAST"), '{"_id":"A-1"}\n{"_id":"A-3"}\n');
    expect(commands).toBeGreaterThan(10);
  },
);

test.skipIf(process.platform === "win32")(
  "the recipe for more cores spreads the reads of both clients over three processes",
  { tags: "deep", timeout: 600_000 },
  async () => {
    const { shells } = await openShells();
    const shownPorts = ["5000", "5001", "5002", "27017", "27018", "27019"];
    const ports = await freePorts(shownPorts.length);
    const section = /^### Use more cores\n.*?^#/ms
      .exec(await readPage("docs/operating/regions.md"))![0]
      .replaceAll(/\d+/g, (shown) => String(ports[shownPorts.indexOf(shown)] ?? shown));
    const [, servers, program, uri] = blocksOf(section).map(({ text }) => text.trim());
    const [server, ...replicas] = servers!.split(/\n(?=kvs-server)/);
    const url = /connect\("(.*)", \{ spreadReads: true \}\)/.exec(program!)![1]!;
    const untilAllCount = (series: string, read: () => Promise<void>): Promise<void> =>
      vi.waitFor(async () => {
        await read();
        for (const port of ports.slice(0, 3)) {
          const metrics = await fetch(`http://127.0.0.1:${port}/metrics`);
          expect((await metrics.text()).split(`\n${series} `)[1]).toMatch(/^[1-9]/);
        }
      }, AWAITED);
    shells.remember("export KVS_WAL_SEGMENT_SIZE=1MB");

    await shells.run(`echo ${"ab".repeat(32)} > join-secret`); // not every machine has openssl
    await shells.start(`exec ${server}`, READY);
    await using db = await connect(url, { spreadReads: true, timeoutMs: AWAITED.timeout });
    await db.collection("orders").insert({ _id: "A-1" });
    await Promise.all(replicas.map((line) => shells.start(`exec ${line}`, READY)));
    await using driver = new MongoClient(uri!);

    // The answers are checked afterwards, because waiting would pass over a wrong one.
    const answers: unknown[] = [];
    const note = (read: Promise<unknown>): Promise<void> =>
      read.catch(String).then((answer) => void answers.push(answer));
    await untilAllCount('kvs_requests_total{request="fetch"}', () =>
      note(db.collection("orders").get("A-1")),
    );
    await untilAllCount('kvs_mongodb_command_duration_seconds_count{command="find"}', () =>
      note(driver.db().collection("orders").findOne()),
    );
    for (const answer of answers) expect(answer).toEqual({ _id: "A-1" });
  },
);

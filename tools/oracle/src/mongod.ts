import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

/** The `id` of the line that mongod logs when it listens. */
const LISTENING_LOG_ID = 23_016;
/** An empty folder is ready in seconds, also on a busy machine. */
const READY_TIMEOUT_MS = 120_000;

/** A MongoDB server of this process's own, on a free loopback port. It ends with this process at the latest. */
export class Mongod {
  readonly url: string;
  readonly version: string;
  readonly #process: ChildProcess;

  private constructor(process: ChildProcess, port: number, version: string) {
    this.#process = process;
    this.url = `mongodb://127.0.0.1:${port}`;
    this.version = version;
  }

  /**
   * Starts the program that `MONGOD_PROGRAM` names, or `mongod` from the path, and waits until it listens.
   *
   * @param folder For its data; made if absent.
   * @param more Further arguments of the program.
   * @returns Why there is none, if the program is missing.
   */
  static start(folder: string, ...more: readonly string[]): Promise<Mongod | string> {
    return Mongod.startWith([], folder, ...more);
  }

  /** As `start`, through a command that becomes the program, such as that of a control group. */
  static async startWith(
    prefix: readonly string[],
    folder: string,
    ...more: readonly string[]
  ): Promise<Mongod | string> {
    const { program, version } = findProgram();
    if (version === undefined) return missingText(program);
    mkdirSync(folder, { recursive: true });
    const port = await freePort();
    const place = ["--dbpath", folder, "--bind_ip", "127.0.0.1", "--port", String(port)];
    const [command, ...parameters] = [...prefix, program, ...place, "--nounixsocket", ...more];
    const server = spawn(command!, parameters, { stdio: ["ignore", "pipe", "inherit"] });
    const reap = (): void => void server.kill("SIGKILL");
    process.on("exit", reap);
    server.once("exit", () => process.off("exit", reap));
    await untilListening(server);
    return new Mongod(server, port, version);
  }

  /** Returns why no server can be started, or `undefined` if one can. */
  static whyMissing(): string | undefined {
    const { program, version } = findProgram();
    return version === undefined ? missingText(program) : undefined;
  }

  get pid(): number {
    return this.#process.pid!;
  }

  /** Makes a server that was started with `--replSet` the only member, and waits until it leads. */
  async initiateReplicaSet(): Promise<void> {
    const { MongoClient } = await import("mongodb"); // it takes long to load
    await using client = new MongoClient(this.url, { directConnection: true });
    const admin = client.db("admin");
    await admin.command({ replSetInitiate: {} });
    while ((await admin.command({ hello: 1 }))["isWritablePrimary"] !== true) await sleep(50);
  }

  /** Ends it and waits until it is gone. `SIGKILL` is for data that nobody needs again. */
  async stop(signal: "SIGTERM" | "SIGKILL" = "SIGTERM"): Promise<void> {
    const server = this.#process;
    if (server.exitCode === null && server.signalCode === null) {
      server.kill(signal);
      await once(server, "exit");
    }
  }
}

/** The version is `undefined` if the program does not run. */
function findProgram(): { readonly program: string; readonly version: string | undefined } {
  const program = process.env["MONGOD_PROGRAM"] ?? "mongod";
  const version = /v(\d\S+)/.exec(String(spawnSync(program, ["--version"]).stdout))?.[1];
  return { program, version };
}

function missingText(program: string): string {
  return `"${program}" does not run: put MongoDB 8 on the path or name its mongod in MONGOD_PROGRAM (micromamba create -p DIR -c conda-forge mongodb)`;
}

async function freePort(): Promise<number> {
  const probe = createServer().listen(0, "127.0.0.1");
  await once(probe, "listening");
  const { port } = probe.address() as AddressInfo;
  await once(probe.close(), "close");
  return port;
}

/** Only its own log tells that the port is this server's: another program may have taken it meanwhile. */
function untilListening(server: ChildProcess): Promise<void> {
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  const timeout = setTimeout(() => server.kill("SIGKILL"), READY_TIMEOUT_MS);
  let lastError = "";
  server.once("close", (code, signal) => {
    reject(new Error(`mongod ended with ${code ?? signal} before it listened. ${lastError}`));
  });
  const log = createInterface({ input: server.stdout! }).on("line", (line) => {
    if (/"s":"[EF]"/.test(line)) lastError = line;
    if (line.includes(`"id":${LISTENING_LOG_ID},`)) resolve();
  });
  return promise.finally(() => {
    clearTimeout(timeout);
    log.close();
    server.stdout!.resume();
  });
}

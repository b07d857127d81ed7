/**
 * Builds the image of the Dockerfile without a container engine, and runs it as one would:
 *
 *     Debian's smallest system (debootstrap), with this Node.js    what `FROM node:…` stands for
 *     a layer over it for each stage (overlayfs)                   where the steps run, by chroot
 *     the last stage, read-only, as process 1 of its own ids       what `docker run --read-only` starts
 */
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import {
  chownSync,
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { freePorts } from "@kvs/server-app/testing";
import { isRoot, lackOfProgram } from "../requirements.ts";
import { type Sandbox, run } from "../sandbox.ts";
import { type Scenario, type ScenarioContext, skippedBecause } from "../scenario.ts";

const CHECKOUT = fileURLToPath(new URL("../../../..", import.meta.url));
const USER = 1000; // `node` of the official images
/** What Docker gives a container to end before it is killed. */
const GRACE_MS = 10_000;
const PAUSE_MS = 100;
/** For a busy machine. */
const START_MS = 120_000;

/** What a stage has become: a folder that is its root, and what its steps set. */
interface Stage {
  readonly root: string;
  /** What its steps added. */
  readonly layer: string;
  readonly variables: Record<string, string>;
  folder: string;
  user: string;
  command: string;
  health: string;
}

/**
 * What `COPY . .` brings: the files of Git, as an engine gets them, or the checkout with all that is installed in it, so
 * that the step which installs finds nothing to do.
 */
export type BuildContext = "sources" | "installed";

export const imageOf = (buildContext: BuildContext): Scenario => ({
  name: "image",
  description: "the Dockerfile's steps, and what they make, without an engine; needs root",
  rounds: 1,
  run: async (context) => {
    const lack = isRoot()
      ? lackOfProgram("debootstrap", "debootstrap")
      : "a root of its own needs root";
    if (lack !== undefined) return skippedBecause(lack);
    const built = build(context, buildContext);
    const { violations, counts } = await tryImage(context.sandbox, built);
    const megabytes = (folder: string): number => Number(run("du", "-smx", folder).split("\t")[0]);
    return {
      rounds: 1,
      acknowledged: 0,
      violations,
      counts: { ...counts, megabytes: megabytes(built.root), ofKvs: megabytes(built.layer) },
    };
  },
});

function build({ sandbox, progress }: ScenarioContext, buildContext: BuildContext): Stage {
  const base = makeBase(sandbox);
  const stages = new Map<string, Stage>();
  let stage: Stage | undefined;
  const text = readFileSync(join(CHECKOUT, "Dockerfile"), "utf8").replaceAll("\\\n", "");
  for (const line of text.split("\n")) {
    const [, instruction = "", rest = ""] = /^([A-Z]+) +(.*)$/.exec(line) ?? [];
    if (instruction === "") continue;
    progress(line);
    if (instruction === "FROM") {
      const name = / AS (\S+)$/.exec(rest)?.[1] ?? "last";
      stage = makeStage(sandbox, base, name);
      stages.set(name, stage);
    } else if (line === "COPY . ." && buildContext === "installed") {
      const place = relative(sandbox.folder, join(stage!.root, stage!.folder));
      mountOverlay(sandbox, CHECKOUT, "checkout", place);
    } else follow(stage!, instruction, rest, stages);
  }
  return stage!;
}

/** Does what an instruction says. @throws {Error} if it is not known here. */
function follow(
  stage: Stage,
  instruction: string,
  rest: string,
  stages: ReadonlyMap<string, Stage>,
): void {
  switch (instruction) {
    case "RUN":
      run(
        "chroot",
        stage.root,
        "env",
        "-i",
        ...settings(stage, accessVariables()),
        ...shell(stage, rest),
      );
      break;
    case "COPY":
      copy(stage, rest, stages);
      break;
    case "ENV":
      for (const [, name, value] of rest.matchAll(/(\w+)=(\S+)/g)) {
        stage.variables[name!] = value!.replace("$PATH", stage.variables["PATH"]!);
      }
      break;
    case "WORKDIR":
      stage.folder = rest;
      mkdirSync(join(stage.root, rest), { recursive: true });
      break;
    case "USER":
      stage.user = rest;
      break;
    case "CMD":
      stage.command = (JSON.parse(rest) as string[]).join(" ");
      break;
    case "HEALTHCHECK":
      stage.health = rest.replace(/^.*? CMD /, "");
      break;
    case "EXPOSE":
      break; // says something, and does nothing
    default:
      throw new Error(`the Dockerfile has an instruction that is not known here: ${instruction}`);
  }
}

function copy(stage: Stage, rest: string, stages: ReadonlyMap<string, Stage>): void {
  const [, from, source = "", target = ""] = /^(?:--from=(\S+) )?(\S+) (\S+)$/.exec(rest) ?? [];
  const into = resolve(stage.folder, target);
  if (from === undefined) {
    // The files that Git knows or would take: .dockerignore leaves out no less.
    const list = "git ls-files -co --exclude-standard -z | tar -c --null -T - | tar -x -C";
    run("sh", "-c", `cd "${CHECKOUT}" && ${list} "${join(stage.root, into)}"`);
  } else {
    const options = { recursive: true, verbatimSymlinks: true };
    cpSync(join(stages.get(from)!.root, source), join(stage.root, into), options);
  }
}

/** The system below: what `node:26-slim` has, as far as the steps need it. */
function makeBase(sandbox: Sandbox): string {
  const base = sandbox.makeFolder("base");
  // --foreign unpacks the packages and runs none of their scripts, which take most of the time. So the users are made here.
  run("debootstrap", "--variant=minbase", "--foreign", "--include=libatomic1", "stable", base);
  // Node.js links this library, and --foreign has only downloaded it.
  run("sh", "-c", 'dpkg-deb -x "$0"/var/cache/apt/archives/libatomic1_*.deb "$0"', base);
  // In a container it leaves /proc as a link, which a mount would follow to this machine's own.
  for (const folder of ["proc", "var/cache/apt"]) {
    rmSync(join(base, folder), { recursive: true, force: true });
    mkdirSync(join(base, folder));
  }
  writeFileSync(
    join(base, "etc/passwd"),
    `root:x:0:0::/root:/bin/sh\nnode:x:${USER}:${USER}::/home/node:/bin/sh\n`,
  );
  writeFileSync(join(base, "etc/group"), `root:x:0:\nnode:x:${USER}:\n`);
  const local = join(base, "usr", "local");
  cpSync(process.execPath, join(local, "bin", "node"), { dereference: true });
  const npm = realpathSync(run("sh", "-c", "command -v npm").trim()); // …/npm/bin/npm-cli.js
  cpSync(join(npm, "../.."), join(local, "lib/node_modules/npm"), { recursive: true });
  for (const name of ["npm", "npx"]) {
    symlinkSync(`../lib/node_modules/npm/bin/${name}-cli.js`, join(local, "bin", name));
  }
  for (const file of ["/etc/resolv.conf", "/etc/hosts", ...accessFiles()]) {
    mkdirSync(dirname(join(base, file)), { recursive: true });
    cpSync(file, join(base, file), { dereference: true });
  }
  return base;
}

function makeStage(sandbox: Sandbox, base: string, name: string): Stage {
  const { root, layer } = mountOverlay(sandbox, base, name, `${name}-root`);
  sandbox.mount(`${name}-root/proc`, "-t", "proc", "proc");
  sandbox.mount(`${name}-root/dev`, "--bind", "/dev");
  const variables = { PATH: "/usr/local/bin:/usr/bin:/bin", HOME: "/tmp" };
  return { root, layer, variables, folder: "/", user: "root", command: "", health: "" };
}

/** Shows `lower` at a place in the sandbox; what is changed there goes to a layer of this name. */
function mountOverlay(
  sandbox: Sandbox,
  lower: string,
  name: string,
  place: string,
): Pick<Stage, "root" | "layer"> {
  const [layer, work] = [sandbox.makeFolder(`${name}-layer`), sandbox.makeFolder(`${name}-work`)];
  const options = `lowerdir=${lower},upperdir=${layer},workdir=${work}`;
  return { root: sandbox.mount(place, "-t", "overlay", "overlay", "-o", options).folder, layer };
}

/** This machine's way to the registry, for steps that install. */
function accessVariables(): Record<string, string> {
  const registry = run("npm", "config", "get", "registry").trim();
  const [authority] = accessFiles();
  return {
    npm_config_registry: registry,
    ...(authority !== undefined && {
      npm_config_cafile: authority,
      NODE_EXTRA_CA_CERTS: authority,
    }),
  };
}

/** A proxy may have an authority of its own, which Debian's list then has. */
function accessFiles(): string[] {
  const file = process.env["NODE_EXTRA_CA_CERTS"] ?? "/etc/ssl/certs/ca-certificates.crt";
  return existsSync(file) ? [file] : [];
}

function settings(stage: Stage, more: Readonly<Record<string, string>> = {}): string[] {
  return Object.entries({ ...stage.variables, ...more }).map(([name, value]) => `${name}=${value}`);
}

function shell({ folder }: Stage, command: string): string[] {
  return ["sh", "-c", `cd ${folder} && ${command}`];
}

/** Runs what was built as `docker run --read-only` would, and looks at what the page on containers promises. */
async function tryImage(
  sandbox: Sandbox,
  built: Stage,
): Promise<{ violations: string[]; counts: Record<string, number> }> {
  const violations: string[] = [];
  const volume = sandbox.makeFolder("volume");
  const container = new Container(built, volume, (await freePorts(1))[0]!);

  const refused = container.start();
  const [code] = (await once(refused, "exit")) as [number | null];
  const isTold = container.written.includes(`user ${USER} has no permission to write`);
  if (code !== 1 || !isTold) violations.push(`a volume of root: ${code}, ${container.written}`);

  chownSync(volume, USER, USER);
  const startedMs = performance.now();
  const server = container.start();
  while (!container.isHealthy() && performance.now() - startedMs < START_MS) await wait(PAUSE_MS);
  const startMs = Math.round(performance.now() - startedMs);
  if (!container.isHealthy()) violations.push(`it does not become healthy: ${container.written}`);

  const stoppedMs = performance.now();
  const ended = once(server, "exit") as Promise<[number | null]>;
  container.terminate();
  const [exitCode] = await ended;
  const stopMs = Math.round(performance.now() - stoppedMs);
  if (exitCode !== 0 || stopMs > GRACE_MS)
    violations.push(`it ended with ${exitCode} after ${stopMs} ms`);
  return { violations, counts: { startMs, stopMs } };
}

/** A stage's root as a container: read-only, with a volume at /data, process ids of its own, and its user. */
class Container {
  written = "";
  readonly #stage: Stage;
  readonly #volume: string;
  readonly #variables: readonly string[];
  #process: ChildProcess | undefined;

  constructor(stage: Stage, volume: string, port: number) {
    this.#stage = stage;
    this.#volume = volume;
    // Its network is this machine's: nobody else is to reach it.
    this.#variables = settings(stage, {
      KVS_HOST: "127.0.0.1",
      KVS_PORT: String(port),
      KVS_NETWORK_THREAD: "on",
    });
  }

  start(): ChildProcess {
    const { root, command } = this.#stage;
    const prepare = [
      `mount --bind "${this.#volume}" "${root}/data"`,
      `mount -t proc proc "${root}/proc"`,
      `mount -o remount,ro "${root}"`,
      `exec ${this.#enter(command)}`,
    ].join(" && ");
    const options = ["--mount", "--pid", "--fork", "--kill-child", "sh", "-c", prepare];
    const child = spawn("unshare", options, { stdio: ["ignore", "pipe", "pipe"] });
    this.written = "";
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding("utf8").on("data", (text: string) => (this.written += text));
    }
    this.#process = child;
    return child;
  }

  /** Whether the image's own question is answered well. */
  isHealthy(): boolean {
    const { health } = this.#stage;
    return spawnSync("sh", ["-c", this.#enter(health)], { stdio: "ignore" }).status === 0;
  }

  /** Sends SIGTERM to its first process, as an engine does. */
  terminate(): void {
    const children = `/proc/${this.#process!.pid}/task/${this.#process!.pid}/children`;
    process.kill(Number(readFileSync(children, "utf8").trim()), "SIGTERM");
  }

  #enter(command: string): string {
    const user = `--userspec=${USER}:${USER}`;
    return `chroot ${user} "${this.#stage.root}" env -i ${this.#variables.join(" ")} ${command}`;
  }
}

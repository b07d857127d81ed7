import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync, readFileSync } from "node:fs";
import { type Readable } from "node:stream";
import { json } from "node:stream/consumers";
import { readProcessStat } from "../../toolchain/process-stat.ts";

/** What stands for an image: folders of this machine over its `/usr`, and the settings of a Dockerfile. */
export interface Image {
  /** Each path in the container with its folder or file. They are read-only. */
  readonly mounts: Readonly<Record<string, string>>;
  readonly variables: Readonly<Record<string, string>>;
  readonly entrypoint: readonly string[];
  readonly command: readonly string[];
  readonly user: string;
  readonly workingFolder: string;
}

export interface Mount {
  readonly source: string;
  readonly target: string;
  readonly isReadOnly: boolean;
}

export interface ContainerOptions {
  readonly command: readonly string[];
  readonly variables: Readonly<Record<string, string>>;
  readonly mounts: readonly Mount[];
  readonly isRootReadOnly: boolean;
  readonly workingFolder: string;
  readonly hostName: string;
  readonly networkFile: string;
  readonly user: number;
  /** The first is the process's own. */
  readonly groups: readonly number[];
  readonly logFile: string;
}

const SYSTEM = [
  "--ro-bind /usr /usr --tmpfs /usr/local --dev /dev --proc /proc --perms 1777 --dir /tmp",
  "--symlink usr/bin /bin --symlink usr/lib /lib --symlink usr/lib64 /lib64",
].flatMap((words) => words.split(" "));
/** As much as a kubelet takes of the log of a container that has failed. */
const LAST_OUTPUT_LENGTH = 2048;
/** The exit code after SIGKILL. */
export const KILLED = 137;
/** Linux counts memory in pages. */
const PAGE_BYTES = 4096;

/** A program as process 1 of namespaces of its own, with its own root, as its user, and without capabilities. */
export class Container {
  readonly startedAt: Date = new Date();
  readonly options: ContainerOptions;
  /** Set when the program has ended. */
  exit:
    | { readonly exitCode: number; readonly finishedAt: Date; readonly lastOutput: string }
    | undefined;
  /** Among the processes of the cluster. */
  processId = 0;

  private constructor(options: ContainerOptions) {
    this.options = options;
  }

  static async start(options: ContainerOptions): Promise<Container> {
    const container = new Container(options);
    const words = [
      ["--unshare-pid", "--as-pid-1", "--unshare-uts", "--hostname", options.hostName],
      ["--info-fd", "3", ...SYSTEM],
      options.mounts.flatMap(mountFlagsOf),
      ["--dir", options.workingFolder, "--chdir", options.workingFolder],
      options.isRootReadOnly ? ["--remount-ro", "/"] : [],
      container.#asUser(options.command),
    ].flat();
    const log = openSync(options.logFile, "a");
    const child = spawn("nsenter", [`--net=${options.networkFile}`, "bwrap", ...words], {
      stdio: ["ignore", log, log, "pipe"],
    });
    closeSync(log);
    child.on("exit", (code) => {
      const lastOutput = readFileSync(options.logFile, "utf8").slice(-LAST_OUTPUT_LENGTH);
      container.exit = { exitCode: code ?? KILLED, finishedAt: new Date(), lastOutput };
    });
    const info = (await json(child.stdio[3] as Readable)) as { "child-pid": number };
    container.processId = info["child-pid"];
    return container;
  }

  /** Starts a further program in the container. */
  execute(command: readonly string[]): ChildProcessWithoutNullStreams {
    const enter = `--target ${this.processId} --mount --net --uts --pid --root --wd`.split(" ");
    return spawn("nsenter", [...enter, ...this.#asUser(command)]);
  }

  async succeeds(command: readonly string[], timeoutMs: number): Promise<boolean> {
    const child = this.execute(command);
    child.stdin.end();
    child.stdout.resume();
    child.stderr.resume();
    const signal = AbortSignal.timeout(timeoutMs);
    const [code] = await once(child, "exit", { signal }).catch(() => [child.kill("SIGKILL")]);
    return code === 0;
  }

  /** Like every process 1, the program ignores a SIGTERM for which it has no handler. */
  kill(signal: NodeJS.Signals): void {
    try {
      if (this.exit === undefined) process.kill(this.processId, signal);
    } catch {
      // It has ended in this moment.
    }
  }

  /** Of process 1, with its threads. */
  usage(): { readonly processorMs: number; readonly memoryBytes: number } {
    const { processorMs, residentPages } = readProcessStat(this.processId);
    return { processorMs, memoryBytes: residentPages * PAGE_BYTES };
  }

  #asUser(command: readonly string[]): string[] {
    const { user, groups, variables } = this.options;
    const identity = [`--reuid=${user}`, `--regid=${groups[0]}`, `--groups=${groups.join(",")}`];
    const settings = Object.entries(variables).map(([name, value]) => `${name}=${value}`);
    const withoutRights = ["--inh-caps=-all", "--no-new-privs"];
    return [
      "/usr/bin/setpriv",
      ...identity,
      ...withoutRights,
      "/usr/bin/env",
      "-i",
      ...settings,
      ...command,
    ];
  }
}

/** By itself, bubblewrap would make the folders above a mount for root alone. */
function mountFlagsOf({ source, target, isReadOnly }: Mount): string[] {
  const parent = target.slice(0, target.lastIndexOf("/")) || "/";
  return ["--dir", parent, isReadOnly ? "--ro-bind" : "--bind", source, target];
}

/** The rigs' handle on a cluster of src/main.ts. Commands run inside its namespaces, with its own kubeconfig and home. */
import { type ChildProcessWithoutNullStreams, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import {
  createWriteStream,
  mkdirSync,
  mkdtempSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { text } from "node:stream/consumers";
import type { V1Pod } from "@kubernetes/client-node";
import { findProgram } from "../../toolchain/rigs.config.ts";
import { type Image } from "../src/container.ts";

export const ROOT = join(import.meta.dirname, "../../..");
export const canUnshare =
  process.getuid?.() === 0 && spawnSync("unshare", ["--net", "--mount", "true"]).status === 0;

/** Each look starts kubectl. */
export const POLL = { interval: 1000 };
/** The first start downloads the programs. */
export const INSTALL_MS = 1_800_000;

const PROGRAMS = [
  "bwrap",
  "etcd",
  "helm",
  "kube-apiserver",
  "kube-controller-manager",
  "kube-scheduler",
  "kubectl",
] as const;

export class Kubernetes {
  readonly folder: string;
  readonly #process: ChildProcessWithoutNullStreams;

  private constructor(folder: string, process: ChildProcessWithoutNullStreams) {
    this.folder = folder;
    this.#process = process;
  }

  static async start(): Promise<Kubernetes> {
    const programs = PROGRAMS.map((name) => ({ name, file: findProgram(name) }));
    const folder = mkdtempSync(join(tmpdir(), "kvs-kubernetes-"));
    for (const name of ["bin", "images", "logs"]) mkdirSync(join(folder, name));
    for (const { name, file } of programs) symlinkSync(file, join(folder, "bin", name));
    const isolated = "--net --mount --pid --fork --kill-child --mount-proc".split(" ");
    const main = join(import.meta.dirname, "../src/main.ts");
    const child = spawn("unshare", [...isolated, process.execPath, main, folder]);
    child.stderr.pipe(createWriteStream(join(folder, "logs/kubelet.log")));
    await Promise.race([once(child.stdout, "data"), once(child, "close")]);
    if (child.exitCode !== null) throw new Error(`Kubernetes has not started: see ${folder}/logs`);
    return new Kubernetes(folder, child);
  }

  /** With `KEEP_LOGS=1` the folder stays, with the logs of all programs and pods. */
  async stop(): Promise<void> {
    this.#process.stdin.end();
    if (this.#process.exitCode === null) await once(this.#process, "close");
    if (process.env["KEEP_LOGS"] === "1") console.log(`The logs are in ${this.folder}/logs.`);
    else rmSync(this.folder, { recursive: true, force: true });
  }

  /** Pods can use the image from now on. */
  addImage(name: string, image: Image): void {
    writeFileSync(join(this.folder, "images", encodeURIComponent(name)), JSON.stringify(image));
  }

  /** Starts a program that reaches pods and Services by their names. It ends with the cluster. */
  spawn(command: readonly string[], folder = ROOT): ChildProcessWithoutNullStreams {
    const namespaces = `/proc/${this.#process.pid}/ns`;
    const enter = [
      `--net=${namespaces}/net`,
      `--mount=${namespaces}/mnt`,
      `--pid=${namespaces}/pid_for_children`,
    ];
    const env = {
      PATH: [join(this.folder, "bin"), dirname(process.execPath), process.env["PATH"]].join(":"),
      HOME: this.folder,
      KUBECONFIG: join(this.folder, "kubeconfig"),
      NODE_COMPILE_CACHE: process.env["NODE_COMPILE_CACHE"],
    };
    return spawn("nsenter", [...enter, "env", `--chdir=${folder}`, ...command], { env });
  }

  /** Runs a script in the repository's root, and returns its output. @throws {Error} with its messages, if it fails. */
  async shell(script: string, input = ""): Promise<string> {
    const child = this.spawn(["bash", "--norc", "-euo", "pipefail", "-c", script]);
    child.stdin.on("error", () => {}).end(input);
    const [output, errors, [code]] = await Promise.all([
      text(child.stdout),
      text(child.stderr),
      once(child, "close"),
    ]);
    if (code !== 0) throw new Error(`${script}\n${output}${errors}`);
    return output.trim();
  }

  async apply(object: object): Promise<void> {
    await this.shell("kubectl apply -f -", JSON.stringify(object));
  }

  /** The id of the process of a pod's first container, as the commands of `shell` see it. */
  async processOf(words: string): Promise<string> {
    const { status } = await this.get<V1Pod>(words);
    return /^process:\/\/([1-9]\d*)$/.exec(status!.containerStatuses![0]!.containerID!)![1]!;
  }

  /** The result of `kubectl get WORDS`. */
  async get<T>(words: string): Promise<T> {
    return JSON.parse(await this.shell(`kubectl get ${words} -o json`)) as T;
  }
}

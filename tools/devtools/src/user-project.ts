import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { cp, mkdir, mkdtemp, rm } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";

const TOOL = join(import.meta.dirname, "..");
const ROOT = join(TOOL, "..", "..");

/** What the tools inherit: nothing of the test runner that starts them, and no leave to send reports. */
const VARIABLES = {
  ...Object.fromEntries(
    Object.entries(process.env).filter(
      ([name]) => !/^(?:VITEST|NODE_ENV$|NODE_OPTIONS$|TEST$)/.test(name),
    ),
  ),
  NEXT_TELEMETRY_DISABLED: "1",
  NO_COLOR: "1",
};

/** A web server that a tool has started. */
export interface Site extends AsyncDisposable {
  /** The body of the answer, also of a failure. */
  text(path: string): Promise<string>;
}

/**
 * A folder with a user's programs, into which the package `kvsdb` is built as npm would install it. It lies below this
 * package, so the programs find the tools there.
 */
export class UserProject {
  readonly #folder: string;

  private constructor(folder: string) {
    this.#folder = folder;
  }

  /** @param programs A folder, whose content is copied. */
  static async create(programs: string): Promise<UserProject> {
    await mkdir(join(TOOL, "dist"), { recursive: true });
    const project = new UserProject(await mkdtemp(join(TOOL, "dist", "project-")));
    const installed = project.path("node_modules/kvsdb");
    await cp(programs, project.#folder, { recursive: true });
    await project.node(".", [join(ROOT, "apps/kvsdb/build.mjs"), installed]);
    await cp(join(ROOT, "package.json"), join(installed, "package.json"));
    return project;
  }

  path(within: string): string {
    return join(this.#folder, within);
  }

  /** The file of a tool's program, such as `jest/bin/jest.js`. */
  static tool(file: string): string {
    return join(TOOL, "node_modules", file);
  }

  /** Runs Node.js in a folder of the project. Returns all that it has printed, and throws that if it fails. */
  async node(
    folder: string,
    parameters: readonly string[],
    variables: object = {},
  ): Promise<string> {
    const options = { cwd: this.path(folder), env: { ...VARIABLES, ...variables } };
    const { stdout, stderr } = await promisify(execFile)(
      process.execPath,
      parameters,
      options,
    ).catch((error: Error & { stdout: string }) => {
      throw new Error(`${error.message}\n${error.stdout}`);
    });
    return stdout + stderr;
  }

  /** Starts a program that prints a URL on 127.0.0.1 once it listens there. */
  async serve(folder: string, parameters: readonly string[]): Promise<Site> {
    // A group of its own, because a dev server starts further processes.
    const options = { cwd: this.path(folder), env: VARIABLES, detached: true };
    const child = spawn(process.execPath, parameters, options);
    const closed = once(child, "close");
    let printed = "";
    const url = await new Promise<string>((resolve, reject) => {
      const read = (chunk: Buffer): void => {
        const [found] = /http:\/\/127\.0\.0\.1:\d+(?=\D)/.exec((printed += chunk.toString())) ?? [];
        if (found !== undefined) resolve(found);
      };
      for (const stream of [child.stdout, child.stderr]) stream.on("data", read);
      child.on("close", () => reject(new Error(`it ended before it listened:\n${printed}`)));
    });
    return {
      text: async (path) => (await fetch(url + path)).text(),
      async [Symbol.asyncDispose]() {
        if (child.exitCode === null) process.kill(-child.pid!, "SIGKILL");
        await closed;
      },
    };
  }

  remove(): Promise<void> {
    return rm(this.#folder, { recursive: true, maxRetries: 5 });
  }
}

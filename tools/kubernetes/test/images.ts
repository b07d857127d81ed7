/** What stands for images: builds of this checkout or the sources of a commit, with the settings of the Dockerfiles. */
import { chmodSync, copyFileSync, mkdirSync, readFileSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { PREVIOUS_RELEASE, ReleasedProgram } from "@kvs/released-tool/released-program";
import { onTestFinished } from "vitest";
import { findLibrary } from "../../toolchain/rigs.config.ts";
import { type Image } from "../src/container.ts";
import { run } from "../src/run.ts";
import { ROOT } from "./kubernetes.ts";

/** `node:26-slim`. */
export const NODE_IMAGE: Image = {
  mounts: { "/usr/local/bin/node": process.execPath },
  variables: { PATH: "/usr/local/bin:/usr/bin" },
  entrypoint: [],
  command: ["node"],
  user: "root",
  workingFolder: "/",
};

/** Builds the package `kvsdb` into a new folder, as it lies in the image. */
export async function buildServerImage(folder: string): Promise<Image> {
  const installed = join(folder, "node_modules/kvsdb");
  mkdirSync(installed, { recursive: true });
  await run(process.execPath, join(ROOT, "apps/kvsdb/build.mjs"), installed);
  copyFileSync(join(ROOT, "package.json"), join(installed, "package.json"));
  mkdirSync(join(folder, "node_modules/.bin"));
  for (const name of ["kvs-server", "kvsctl"]) {
    chmodSync(join(installed, `dist/${name}.js`), 0o755);
    symlinkSync(`../kvsdb/dist/${name}.js`, join(folder, "node_modules/.bin", name));
  }
  const dockerfile = readFileSync(join(ROOT, "Dockerfile"), "utf8");
  const [, sdk, version] = /^RUN npm install .* (@\S+)@(\S+)$/m.exec(dockerfile)!;
  const libraries = join(findLibrary(sdk!, version!), "node_modules");
  return imageOf("Dockerfile", { "/opt/kvs": folder, "/opt/node_modules": libraries });
}

export async function buildOperatorImage(folder: string): Promise<Image> {
  await run(process.execPath, join(ROOT, "apps/operator/build.mjs"), folder);
  return imageOf("apps/operator/Dockerfile", { "/opt/kvs-operator": folder });
}

/** The sources of the previous release. They go when the test ends. */
export async function unpackEarlierServerImage(): Promise<Image> {
  const program = await ReleasedProgram.unpack(PREVIOUS_RELEASE);
  onTestFinished(() => program.remove());
  // The sources link to their libraries by absolute paths, so both keep their places.
  const libraries = join(ROOT, "node_modules");
  chmodSync(program.folder, 0o755);
  mkdirSync(program.pathOf("node_modules/.bin"));
  chmodSync(program.pathOf("apps/server/src/main.ts"), 0o755);
  symlinkSync(
    program.pathOf("apps/server/src/main.ts"),
    program.pathOf("node_modules/.bin/kvs-server"),
  );
  return imageOf("Dockerfile", {
    "/opt/kvs": program.folder,
    [program.folder]: program.folder,
    [libraries]: libraries,
  });
}

/** Takes the settings of the Dockerfile's last stage. The mounts stand for what it copies. */
function imageOf(dockerfile: string, mounts: Image["mounts"]): Image {
  const stage = readFileSync(join(ROOT, dockerfile), "utf8")
    .split(/^FROM /m)
    .at(-1)!;
  const all = (instruction: string): string[] =>
    Array.from(stage.matchAll(new RegExp(`^${instruction} (.*)$`, "gm")), ([, rest]) => rest!);
  const variables = { ...NODE_IMAGE.variables };
  for (const [, name, value] of all("ENV")
    .join(" ")
    .matchAll(/(\w+)=(\S+)/g)) {
    variables[name!] = value!.replace("$PATH", variables["PATH"]!);
  }
  return {
    mounts: { ...NODE_IMAGE.mounts, ...mounts },
    variables,
    entrypoint: JSON.parse(all("ENTRYPOINT").at(-1) ?? "[]") as string[],
    command: JSON.parse(all("CMD").at(-1) ?? "[]") as string[],
    user: all("USER").at(-1) ?? NODE_IMAGE.user,
    workingFolder: all("WORKDIR").at(-1) ?? NODE_IMAGE.workingFolder,
  };
}

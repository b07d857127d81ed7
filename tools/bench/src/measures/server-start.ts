import { execFile } from "node:child_process";
import { copyFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { connect } from "@kvs/client";
import { assert } from "@kvs/env";
import { SERVER_MAIN } from "@kvs/server-app/testing";
import { CITIES } from "../servers/cities.ts";
import { importedFolder } from "../servers/import-runs.ts";
import { KvsServer } from "../servers/kvs-server.ts";
import { type Measure, type RunContext } from "../suite.ts";

const ROOT = join(import.meta.dirname, "../../../..");

/** From the start of `kvs-server`, as the package `kvsdb` has it, to the first answer, with the cities there. */
export function serverStart(): Measure {
  let folder: string;
  let program: string;
  return {
    id: "server.start-ms",
    unit: "ms",
    better: "less",
    prepare: async (context) => {
      folder = await importedFolder(context);
      program = await buildProgram(context);
      return { type: "ready" };
    },
    run: async () => {
      const startMs = performance.now();
      const server = await KvsServer.startProgram(program, folder);
      try {
        await using database = await connect(server.url("app"));
        const city = await database.collection(CITIES).get("city:1");
        const elapsedMs = performance.now() - startMs;
        assert(city !== undefined, "the cities are there");
        return { value: elapsedMs };
      } finally {
        await server.stop();
      }
    },
  };
}

/** A quick run takes what tests take: the build would be most of its time. */
async function buildProgram({ folder, isQuick }: RunContext): Promise<string> {
  if (isQuick) return SERVER_MAIN;
  const built = join(folder, "kvsdb");
  await promisify(execFile)(process.execPath, [join(ROOT, "apps/kvsdb/build.mjs"), built]);
  copyFileSync(join(ROOT, "package.json"), join(built, "package.json"));
  return join(built, "dist/kvs-server.js");
}

import { connect } from "@kvs/client";
import { assert } from "@kvs/env/internal";
import { CITIES } from "../servers/cities.ts";
import { importedFolder } from "../servers/import-runs.ts";
import { KvsServer } from "../servers/kvs-server.ts";
import { type Measure } from "../suite.ts";

/** From the start of `kvs-server`, as the package `kvsdb` has it, to the first answer, with the cities there. */
export function serverStart(): Measure {
  let folder: string;
  return {
    id: "server.start-ms",
    unit: "ms",
    better: "less",
    prepare: async (context) => {
      folder = await importedFolder(context);
      return { type: "ready" };
    },
    run: async () => {
      const startMs = performance.now();
      const server = await KvsServer.startProgram(folder);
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

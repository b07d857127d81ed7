import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type OpenOptions, open } from "@kvs/query";
import { type Subject } from "../src/subject.ts";
import { SMALL_STORE } from "./test-subject.ts";

/** An embedded database in a folder of its own for each case. */
export function diskSubject(options: OpenOptions = {}): Subject {
  let folder = "";
  return {
    offers: ["reopen"],
    async start() {
      folder = await mkdtemp(join(tmpdir(), "kvs-conformance-"));
    },
    stop: () => rm(folder, { recursive: true }),
    newStore: async (caseNumber) => ({
      database: "default",
      open: (database) =>
        open(join(folder, String(caseNumber)), { database, ...SMALL_STORE, ...options }),
    }),
  };
}

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { open } from "@kvs/query";
import { SMALL_STORE, testSubject } from "./test-subject.ts";

let folder = "";

testSubject({
  offers: ["reopen"],
  async start() {
    folder = await mkdtemp(join(tmpdir(), "kvs-conformance-"));
  },
  stop: () => rm(folder, { recursive: true }),
  newStore: async (caseNumber) => ({
    database: "default",
    open: (database) => open(join(folder, String(caseNumber)), { database, ...SMALL_STORE }),
  }),
});

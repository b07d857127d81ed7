import { open } from "@kvs/query";
import { SMALL_STORE, testSubject } from "./test-subject.ts";

testSubject({
  offers: [],
  newStore: async () => ({
    database: "default",
    open: () => open(":memory:", { ...SMALL_STORE, shortcutsOff: ["all"] }),
  }),
});

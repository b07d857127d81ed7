import { open } from "@kvs/query";
import { testSubject } from "./test-subject.ts";

testSubject({
  offers: [],
  newStore: async () => ({
    database: "default",
    open: () => open(":memory:", { shortcutsOff: ["all"] }),
  }),
});

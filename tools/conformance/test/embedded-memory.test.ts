import { open } from "@kvs/query";
import { testSubject } from "./test-subject.ts";

testSubject({
  turns: 5, // server.test.ts runs all
  newStore: async () => ({
    database: "default",
    open: () => open(":memory:"),
    isLasting: false,
  }),
});

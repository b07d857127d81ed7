import { CancelSource, KvsError } from "@kvs/env";
import { createNodeEnvironment } from "@kvs/node";
import { expect, test } from "vitest";
import { type Call } from "../src/call.ts";
import { Cursors } from "../src/cursors.ts";

test("a step that outlasts the deadline of its request is ended, and the answer says why", async () => {
  const deadline = new CancelSource();
  const step = Promise.withResolvers<never>();
  const failure = (code: string): KvsError =>
    new KvsError(code, "it has ended", { outcome: "none" });
  const batches = {
    next() {
      deadline.cancel(failure("DEADLINE_EXCEEDED"));
      step.reject(failure("NOT_CLOSED_AT_THE_DEADLINE"));
      return step.promise;
    },
    close: async () => step.reject(failure("CANCELED")),
  };
  const caller = { open: () => ({ release: () => undefined }) };
  const asked = { caller, query: { pageSize: 1 }, exchange: { signal: deadline.signal } };

  const page = new Cursors(createNodeEnvironment()).first(
    { asked } as unknown as Call,
    () => batches,
    (item) => item,
  );

  await expect(page).rejects.toMatchObject({ code: "DEADLINE_EXCEEDED", outcome: "none" });
  await expect(step.promise).rejects.toMatchObject({ code: "CANCELED" });
});

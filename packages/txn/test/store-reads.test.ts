import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, test } from "vitest";

/** In a process of its own, because V8 settles the layout of a class once. */
const PROGRAM = `
  import { createRandom } from "@kvs/env";
  import { InstantWorld, SimStorage } from "@kvs/sim";
  import { Store } from "../src/index.ts";
  import { Scan } from "../src/scan.ts";
  const isFast = new Function("object", "return %HasFastProperties(object)");
  const { next } = Scan.prototype;
  Scan.prototype.next = function (isLent) {
    console.log(isFast(this) ? "fields" : "dictionary");
    return next.call(this, isLent);
  };
  await new InstantWorld(new SimStorage({ random: createRandom(1) })).run(async (environment) => {
    const store = await Store.open(environment, { path: "store", segmentBytes: 16384 });
    for (let count = 0; count < 10; count++) {
      await Array.fromAsync(store.scan());
      await store.checkpoint();
      gc();
    }
    await store.close();
  });`;

test("scans keep their fields fast although garbage is collected between the first ones", async () => {
  const flags = ["--expose-gc", "--allow-natives-syntax", "--input-type=module"];

  const { stdout } = await promisify(execFile)(process.execPath, [...flags, "--eval", PROGRAM], {
    cwd: import.meta.dirname,
  });

  expect(stdout).toBe("fields\n".repeat(10));
});

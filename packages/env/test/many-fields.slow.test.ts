import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { ManyFields } from "../src/index.ts";

/** Whether ten instances have fast fields, if garbage is collected after each. */
async function areFast(fieldCount: number): Promise<boolean[]> {
  const program = `
    import { ManyFields } from "../src/many-fields.ts";
    const isFast = new Function("Type", "return %HasFastProperties(new Type())");
    class Wide extends ManyFields {
      ${Array.from({ length: fieldCount }, (_, at) => `#field${at} = 0;`).join(" ")}
    }
    console.log(JSON.stringify(Array.from({ length: 10 }, () => (gc(), isFast(Wide)))));`;
  const flags = ["--expose-gc", "--allow-natives-syntax", "--input-type=module"];
  const { stdout } = await promisify(execFile)(process.execPath, [...flags, "--eval", program], {
    cwd: import.meta.dirname,
  });
  return JSON.parse(stdout);
}

test.each([16, 60])(
  "%i private fields stay fast although garbage is collected between the first instances",
  async (fieldCount) => {
    expect(await areFast(fieldCount)).toEqual(Array.from({ length: 10 }, () => true));
  },
);

test("the fields of a class are made once for each instance, and there are no others", () => {
  let count = 0;
  class Counted extends ManyFields {
    readonly number = ++count;
  }

  const made = [new Counted(), new Counted()];

  expect(made.map(({ number }) => number)).toEqual([1, 2]);
  expect(made.map((each) => Reflect.ownKeys(each))).toEqual([["number"], ["number"]]);
});

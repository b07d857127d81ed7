import { expect, test } from "vitest";
import { createContext } from "../src/suite.ts";
import { Subjects } from "../src/subjects.ts";

/** What happens when two rows want the same subject. */
async function measureTwice(isShared: boolean): Promise<string[]> {
  const log: string[] = [];
  const subjects = new Subjects(isShared);
  const context = createContext({ isQuick: isShared, isWarmUp: false, folder: "", subjects });
  const open = async (): Promise<{ close(): Promise<void> }> => {
    log.push("open");
    return { close: async () => void log.push("close") };
  };
  for (let row = 0; row < 2; row++) {
    const subject = await subjects.open(open, context);
    log.push("measure");
    await subjects.release(subject);
  }
  await subjects.close();
  return log;
}

test("rows of a full run have subjects of their own, those of a quick one share them", async () => {
  const once = ["open", "measure", "close"];

  expect(await measureTwice(false)).toEqual([...once, ...once]);
  expect(await measureTwice(true)).toEqual(["open", "measure", "measure", "close"]);
});

test("what cannot be opened is asked for again", async () => {
  const subjects = new Subjects(true);
  const context = createContext({ isQuick: true, isWarmUp: false, folder: "", subjects });
  let asked = 0;
  const open = async (): Promise<string> => `missing ${++asked}`;

  expect(await subjects.open(open, context)).toBe("missing 1");
  expect(await subjects.open(open, context)).toBe("missing 2");
});

import { expect, test } from "vitest";
import { problemOfName, whileHeld } from "../../src/disk/windows-files.ts";

/** A call that fails with these errors, one each time, and then answers how often it was made. */
function failing(...codes: string[]): () => Promise<number> {
  let calls = 0;
  return async () => {
    const code = codes[calls++];
    if (code !== undefined) throw Object.assign(new Error(code), { code });
    return calls;
  };
}

test("a call is repeated while its file is held, until the pauses are used up", async () => {
  expect(await whileHeld(failing("EBUSY", "EBUSY"), undefined, [0, 0])).toBe(3);
  await expect(whileHeld(failing("EBUSY", "EBUSY"), undefined, [0])).rejects.toThrow("EBUSY");
});

test("a call that fails for another cause is not repeated", async () => {
  await expect(whileHeld(failing("ENOENT"), undefined, [0])).rejects.toThrow("ENOENT");
});

test.each([
  ["aux", "reserves"],
  ["NUL.kvs", "reserves"],
  ["com1 .tar.gz", "reserves"],
  ["copy-12:00", "does not allow :"],
  ["data.", "a dot or a space"],
  ["data ", "a dot or a space"],
  ["\new", "control character"],
])("Windows is not given the name %j", (name, words) => {
  expect(problemOfName(name)).toContain(words);
});

test.each(["console", "com10", "my.aux", ".data", "Größe 1"])("%j is a fine name", (name) => {
  expect(problemOfName(name)).toBeUndefined();
});

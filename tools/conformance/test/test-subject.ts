import { afterAll, beforeAll, test } from "vitest";
import { type Subject, casesOf } from "../src/subject.ts";

/** Each case opens a store. The default cache grows with the machine, and so does the time to open and close it. */
export const SMALL_STORE = { memoryBytes: 16 << 20, segmentBytes: 1 << 20 };

/** Makes a test of every case whose needs the subject meets. */
export function testSubject(subject: Subject): void {
  beforeAll(async () => subject.start?.());
  afterAll(async () => subject.stop?.());
  for (const { name, run } of casesOf(subject)) {
    test(name, { fails: subject.gaps?.includes(name) === true }, run);
  }
}

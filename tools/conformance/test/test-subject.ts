import { afterAll, beforeAll, test } from "vitest";
import { fixtureSize } from "../../toolchain/seeds.ts";
import { ALL_CASES } from "../src/all-cases.ts";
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

/**
 * Reduces a subject that differs little from one which runs the whole suite. The slow tier gets the
 * cases that reopen or connect, and every sixth of the others. The deep tier gets all.
 */
export function sampleOf(subject: Subject): Subject {
  const cases = (subject.cases ?? ALL_CASES).filter(
    ({ needs }, at) => needs !== undefined || at % fixtureSize(6, 1) === 0,
  );
  return { ...subject, cases };
}

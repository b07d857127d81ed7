import { afterAll, beforeAll, test } from "vitest";
import { type Subject, casesOf } from "../src/subject.ts";

/** Makes a test of every case whose needs the subject meets. */
export function testSubject(subject: Subject): void {
  beforeAll(async () => subject.start?.());
  afterAll(async () => subject.stop?.());
  for (const { name, run } of casesOf(subject)) {
    test(name, { fails: subject.gaps?.includes(name) === true }, run);
  }
}

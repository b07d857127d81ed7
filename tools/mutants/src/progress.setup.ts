/**
 * Runs before each test file of a trial, and appends the file's path to the progress file when it
 * loads and before each test. The write is synchronous, so it is there even if the test never yields.
 */
import { appendFileSync } from "node:fs";
import { beforeEach, expect, inject } from "vitest";

declare module "vitest" {
  interface ProvidedContext {
    progressFile: string;
  }
}

const line = `${expect.getState().testPath}\n`;
const recordProgress = (): void => appendFileSync(inject("progressFile"), line);
recordProgress();
beforeEach(recordProgress);

import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { unpackFixture } from "../src/fixture.ts";

interface TemporaryFixture {
  /** The data directory. */
  readonly path: string;
  readonly readManifest: () => unknown;
}

/** Unpacks a fixture into a folder that is removed when the current test ends. */
export function temporaryFixture(name: string): TemporaryFixture {
  const folder = mkdtempSync(join(tmpdir(), "kvs-fixture-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  unpackFixture(name, folder);
  return {
    path: join(folder, "data"),
    readManifest: (): unknown => JSON.parse(readFileSync(join(folder, "manifest.json"), "utf8")),
  };
}

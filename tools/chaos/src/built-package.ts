import { execFileSync } from "node:child_process";
import { copyFileSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

const ROOT = join(import.meta.dirname, "../../..");

/**
 * A file of the package `kvsdb`, which is what users run. The first call builds it from this checkout, unless `BUNDLE_DIR`
 * names a build. From its sources, the server's main thread takes 5 to 12 % longer for a request.
 */
export function builtFile(name: string): string {
  return join((process.env["BUNDLE_DIR"] ??= build()), name);
}

function build(): string {
  const folder = mkdtempSync(join(tmpdir(), "kvs-build-"));
  process.on("exit", () => rmSync(folder, { recursive: true, force: true }));
  execFileSync(process.execPath, [join(ROOT, "apps/kvsdb/build.mjs"), folder]);
  copyFileSync(join(ROOT, "package.json"), join(folder, "package.json"));
  return join(folder, "dist");
}

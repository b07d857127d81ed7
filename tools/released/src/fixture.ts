import { mkdirSync, readFileSync, readdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { deserialize, serialize } from "node:v8";
import { brotliCompressSync, brotliDecompressSync } from "node:zlib";

/**
 * A folder that a program of a release wrote, in one file `test/fixtures/RELEASE/NAME.br`: a Map from paths to their
 * bytes, as `v8.serialize` writes it and Brotli shortens it. Node.js promises to read both for good, and needs no
 * other program for it.
 */
const FIXTURES: string = fileURLToPath(new URL("../test/fixtures", import.meta.url));

/** Keeps all files of a folder as a fixture. @param name Such as "30e44e9/server". */
export function packFixture(name: string, folder: string): void {
  const files = new Map<string, Uint8Array>();
  for (const entry of readdirSync(folder, { withFileTypes: true, recursive: true })) {
    const path = join(entry.parentPath, entry.name);
    if (entry.isFile()) files.set(path.slice(folder.length + 1), readFileSync(path));
  }
  mkdirSync(dirname(join(FIXTURES, name)), { recursive: true });
  writeFileSync(join(FIXTURES, `${name}.br`), brotliCompressSync(serialize(files)));
}

/** Writes the files of a fixture into a folder. */
export function unpackFixture(name: string, folder: string): void {
  const bytes = brotliDecompressSync(readFileSync(join(FIXTURES, `${name}.br`)));
  for (const [path, content] of deserialize(bytes) as ReadonlyMap<string, Uint8Array>) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), content, { mode: 0o600 });
  }
}

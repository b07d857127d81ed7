import { mkdir } from "node:fs/promises";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { rolldown } from "rolldown";

/**
 * Bundles a program that a test starts many times. From its sources a server needs seconds to load, and bundled a third of that.
 * Each module keeps the `import.meta` of its source, so the threads and files beside it are found where they are. Mutants, which
 * change sources as they load, do not reach a bundle.
 *
 * @param folder A new folder. It must not exist, because another process may be starting the program in it.
 * @returns The file to start in place of `entry`.
 */
export async function bundleProgram(entry: string, folder: string): Promise<string> {
  await mkdir(folder);
  await using build = await rolldown({
    input: { main: entry },
    platform: "node",
    // The optional SDKs of clouds are not installed. They stay imports, about which the bundler would warn.
    logLevel: "silent",
    plugins: [{ name: "import-meta", transform: withOwnPlace }],
  });
  await build.write({ dir: folder, entryFileNames: "[name].mjs", chunkFileNames: "[hash].mjs" });
  return join(folder, "main.mjs");
}

function withOwnPlace(code: string, file: string): string | undefined {
  if (!code.includes("import.meta.")) return undefined;
  return code
    .replaceAll("import.meta.url", () => JSON.stringify(pathToFileURL(file).href))
    .replaceAll("import.meta.dirname", () => JSON.stringify(dirname(file)));
}

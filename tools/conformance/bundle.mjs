/**
 * `node bundle.mjs SOURCE FILE` makes one ES module of a program of this package and all that it imports, for Node.js 26.
 * Other runtimes, and `node.exe` under Wine, can then run it without the workspace's links and without TypeScript.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { bundleOne, bundleOptions } from "../../apps/kvsdb/bundling.mjs";

/** A case that compares its results with a page of the manual takes that page along. */
const READ_PAGE = /readFileSync\(new URL\("([^"]+\.md)", import\.meta\.url\), "utf8"\)/g;
const pages = {
  name: "pages",
  transform(code, id) {
    const textOf = (page) => readFileSync(new URL(page, pathToFileURL(id)), "utf8");
    const inlined = code.replaceAll(READ_PAGE, (_call, page) => JSON.stringify(textOf(page)));
    return inlined === code ? null : inlined;
  },
};

const [source, file] = process.argv.slice(2);
const input = { input: resolve(source), plugins: [pages, ...bundleOptions.plugins] };
const { code } = await bundleOne(input, { format: "esm" });
writeFileSync(file, code);

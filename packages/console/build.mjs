/**
 * `node build.mjs FOLDER` builds the console into a folder:
 *
 *     index.html            the page, in which the server replaces NONCE
 *     NAME-HASH.js.gz       the frame, each page, the editor and the charts
 *     style-HASH.css.gz     every CSS file under `src`, in the order of `STYLE_FOLDERS`
 *     icon-HASH.svg.gz
 *
 * The build of the package `kvsdb` calls it too, also during `npm install` of a git URL.
 */
import { hash } from "node:crypto";
import { mkdirSync, readFileSync, readdirSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join, resolve } from "node:path";
import { gzipSync } from "node:zlib";
import { rolldown } from "rolldown";

const SOURCES = join(import.meta.dirname, "src");
/** A page's rules follow those of the components, and so override them. */
const STYLE_FOLDERS = ["app", "ui", "pages"];

/**
 * @param plugins For the bundler. They find our packages where no workspace is installed.
 * @returns the files that went into the bundle.
 */
export async function buildConsole(into, plugins = []) {
  const build = await rolldown({
    input: { main: join(SOURCES, "app/main.tsx") },
    platform: "browser",
    transform: { target: "es2023" },
    treeshake: { moduleSideEffects: (id) => id.includes("node_modules") || id.startsWith(SOURCES) },
    plugins,
    onLog(level, log) {
      if (level === "warn" && log.code !== "PLUGIN_TIMINGS") throw new Error(log.message);
    },
  });
  const { output } = await build.generate({
    format: "esm",
    minify: true,
    comments: false,
    entryFileNames: "[name]-[hash].js",
    chunkFileNames: "[name]-[hash].js",
    hashCharacters: "hex",
  });
  await build.close();
  rmSync(into, { recursive: true, force: true });
  mkdirSync(into, { recursive: true });
  const write = (name, text) => {
    writeFileSync(join(into, `${name}.gz`), gzipSync(text, { level: 9 }));
    return name;
  };
  const writeHashed = (stem, ending, text) =>
    write(`${stem}-${hash("sha256", text).slice(0, 8)}.${ending}`, text);
  for (const { fileName, code } of output) write(fileName, code);
  const page = pageOf({
    main: output.find(({ isEntry }) => isEntry),
    style: writeHashed("style", "css", readStyles()),
    icon: writeHashed("icon", "svg", readFileSync(join(SOURCES, "app/icon.svg"))),
  });
  writeFileSync(join(into, "index.html"), page);
  return output.flatMap(({ moduleIds }) => moduleIds);
}

function readStyles() {
  const own = STYLE_FOLDERS.flatMap((folder) =>
    readdirSync(join(SOURCES, folder), { recursive: true, encoding: "utf8" })
      .filter((file) => file.endsWith(".css"))
      .toSorted()
      .map((file) => join(SOURCES, folder, file)),
  );
  const ofCharts = createRequire(import.meta.url).resolve("uplot/dist/uPlot.min.css");
  return [ofCharts, ...own].map((file) => readFileSync(file, "utf8")).join("\n");
}

/** Its URLs are relative, so that a proxy may serve the console under a path. */
function pageOf({ main, style, icon }) {
  const preloads = main.imports.map((file) => `<link rel="modulepreload" href="console/${file}">`);
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>KVS</title>
<link rel="icon" href="console/${icon}">
<link rel="stylesheet" href="console/${style}" nonce="NONCE">
<script type="module" src="console/${main.fileName}"></script>
${preloads.join("\n")}
</head>
<body>
<noscript>The KVS console needs JavaScript.</noscript>
<div id="console"></div>
</body>
</html>
`;
}

if (realpathSync(process.argv[1] ?? ".") === import.meta.filename)
  await buildConsole(resolve(process.argv[2]));

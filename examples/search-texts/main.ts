/** `node main.ts [--folder FOLDER] [--embed FILE] [--by words|meaning|both] QUESTION` */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { parseArgs, styleText } from "node:util";
import { open } from "kvsdb";
import { type Embed, Library, type Way } from "./library.ts";

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    folder: { type: "string", default: join(import.meta.dirname, "../../docs") },
    embed: { type: "string" },
    by: { type: "string" },
  },
});
const way = values.by ?? (values.embed === undefined ? "words" : "both");
if (positionals.length === 0 || !["words", "meaning", "both"].includes(way)) {
  console.error(
    "usage: node main.ts [--folder FOLDER] [--embed FILE] [--by words|meaning|both] QUESTION",
  );
  process.exit(2);
}
const { embed }: { embed?: Embed } =
  values.embed === undefined ? {} : await import(pathToFileURL(values.embed).href);

const db = await open("./data");
try {
  const library = new Library(db, embed);
  await library.load(values.folder);
  const hits = await library.search(positionals.join(" "), way as Way);
  if (hits.length === 0) console.log("nothing was found");
  for (const { document, score, highlights } of hits) {
    const passage = highlights[0]?.texts ?? [{ value: document.text.slice(0, 160), type: "text" }];
    const parts = passage.map(({ value, type }) =>
      type === "hit" ? styleText(["bold", "yellow"], plain(value)) : plain(value),
    );
    console.log(`${plain(`${document.file}: ${document.title}`)} (${score.toPrecision(2)})`);
    console.log(`  ${parts.join("").trim()}\n`);
  }
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  process.exitCode = 1;
} finally {
  await db.close();
}

/** On one line, and without characters that command a terminal. */
function plain(text: string): string {
  return text.replaceAll(/[\s\p{Cc}]+/gu, " ");
}

/** Keeps the sections of a folder of Markdown files in a collection, and searches them. */
import { glob, readFile } from "node:fs/promises";
import { join } from "node:path";
import type { Collection, Database, SearchHit } from "kvsdb";
import { type Section, sectionsOf } from "./sections.ts";

/** Gives one vector for each text. Texts with similar meanings get similar vectors, and all vectors have one length. */
export type Embed = (texts: string[]) => Promise<number[][]>;

export type Way = "words" | "meaning" | "both";

export interface StoredSection extends Section {
  readonly file: string;
  readonly embedding?: number[];
}

export class Library {
  readonly #db: Database;
  readonly #sections: Collection<StoredSection>;
  readonly #embed: Embed | undefined;

  /** Without `embed`, the library is searched only by words. */
  constructor(db: Database, embed?: Embed) {
    this.#db = db;
    this.#sections = db.collection<StoredSection>("sections");
    this.#embed = embed;
  }

  /** Makes the library equal to a folder. Only files that have changed are written, and only new texts are embedded. */
  async load(folder: string): Promise<void> {
    const files: string[] = [];
    const exclude = (path: string): boolean => path.endsWith("node_modules");
    for await (const file of glob("**/*.md", { cwd: folder, exclude })) files.push(file);
    if (files.length === 0) throw new Error(`${folder} has no Markdown files`);
    await this.#sections.createIndex("file");
    await this.#sections.createIndex(
      { title: "search", text: "search" },
      { language: "english", weights: { title: 2 } },
    );
    await this.#sections.deleteMany({ file: { $nin: files } });
    for (const file of files.toSorted())
      await this.#loadFile(file, sectionsOf(await readFile(join(folder, file), "utf8")));
    const embedded = await this.#sections.findOne({ embedding: { $exists: true } });
    const dimensions = embedded?.embedding?.length;
    if (dimensions !== undefined)
      await this.#sections.createIndex(
        { embedding: "vector" },
        { dimensions, similarity: "cosine" },
      );
  }

  async search(question: string, way: Way, limit = 5): Promise<SearchHit<StoredSection>[]> {
    const words = way === "meaning" ? {} : { text: question, highlight: "text" };
    const meaning = way === "words" ? {} : { vector: (await this.#vectorsOf([question]))[0] };
    const { hits } = await this.#sections.search({ ...words, ...meaning, limit });
    return hits;
  }

  async #loadFile(file: string, sections: readonly Section[]): Promise<void> {
    const stored = await this.#sections.find({ filter: { file } }).toArray();
    const vectors = new Map(stored.map((each) => [passageOf(each), each.embedding]));
    const passages = sections.map(passageOf);
    const unembedded = this.#embed ? passages.filter((each) => !vectors.get(each)) : [];
    const isSame = stored.length === sections.length && passages.every((each) => vectors.has(each));
    if (isSame && unembedded.length === 0) return;
    // A service may take seconds, so it is called before the transaction begins.
    if (unembedded.length > 0) {
      const fresh = await this.#vectorsOf(unembedded);
      for (const [at, passage] of unembedded.entries()) vectors.set(passage, fresh[at]);
    }
    // A search sees the old sections of the file or the new ones, never a part of each.
    await this.#db.transaction(async (tx) => {
      const collection = tx.collection<StoredSection>("sections");
      await collection.deleteMany({ file });
      for (const section of sections) {
        const embedding = vectors.get(passageOf(section));
        await collection.insert({ ...section, file, ...(embedding && { embedding }) });
      }
    });
  }

  #vectorsOf(texts: string[]): Promise<number[][]> {
    if (this.#embed) return this.#embed(texts);
    throw new Error("a search by meaning needs an embedding function; README.md shows one");
  }
}

/** What is embedded of a section. */
function passageOf({ title, text }: Section): string {
  return `${title}\n\n${text}`;
}

import { isDeepStrictEqual } from "node:util";
import { isKvsError } from "@kvs/env";
import { type Database, type DatabaseChange } from "@kvs/protocol";
import { type ClusterNotes } from "../cluster/cluster-notes.ts";

/** The key whose change shows that the feed has been read to its end. */
const END = "end of the feed";

/** Collections made of nothing but the feed of their database, by one reader that outlives every crash. */
export class FeedReplica {
  readonly #notes: ClusterNotes;
  readonly #hasBeenFull: () => boolean;
  /** Documents by collection and id; `undefined` for one that was deleted. */
  readonly #collections = new Map<string, Map<string, object | undefined>>();
  #token: string | undefined;
  #version = 0;
  /** Whether a document that the feed has not told of is absent. */
  #isWhole = true;

  /** @param hasBeenFull Whether the disk has given the log a reason to give up its history. */
  constructor(notes: ClusterNotes, hasBeenFull: () => boolean) {
    this.#notes = notes;
    this.#hasBeenFull = hasBeenFull;
  }

  /** Call it before the first write. */
  async begin(database: Database): Promise<void> {
    this.#token ??= await database.watch().token();
  }

  /** Reads until the end of the process, or up to `END`. */
  async follow(database: Database): Promise<void> {
    try {
      for await (const { token, version, changes } of database.watch({ from: this.#token })) {
        if (version <= this.#version) this.#broke(`${version} comes after ${this.#version}`);
        [this.#token, this.#version] = [token, version];
        if (changes.some((change) => "key" in change && change.key === END)) return;
        for (const change of changes) this.#apply(change);
      }
    } catch (error) {
      if (!isKvsError(error, "HISTORY_LOST")) return this.#notes.refused(error);
      if (!this.#hasBeenFull()) this.#broke("its history is lost");
      this.#notes.probe("history-lost");
      this.#collections.clear();
      this.#isWhole = false;
      this.#token = error.details["oldestToken"] as string;
      return this.follow(database);
    }
  }

  /** Documents expire meanwhile, so a collection counts only if nothing was committed between feed and find. */
  async audit(database: Database): Promise<void> {
    for (let isQuiet = false; !isQuiet;) {
      await database.watch().token();
      const { version } = await database.kv.put(END, true);
      while (this.#version < version && this.#notes.violations.length === 0)
        await this.follow(database);
      const collections = await database.collections();
      const names = collections
        .filter(({ options }) => !("viewOn" in options))
        .map(({ name }) => name);
      const problems: string[] = [];
      for (const name of new Set([...names, ...this.#collections.keys()]))
        problems.push(...this.#differences(name, await database.collection(name).find().toArray()));
      isQuiet = (await database.stats()).version === version;
      if (isQuiet) for (const problem of problems) this.#broke(problem);
    }
  }

  #differences(name: string, stored: readonly { readonly _id: unknown }[]): string[] {
    const found = new Map(stored.map((document) => [JSON.stringify(document._id), document]));
    const ids = new Set([...found.keys(), ...(this.#collections.get(name)?.keys() ?? [])]);
    const differing = [...ids].filter((id) => !this.#mayBe(name, id, found.get(id)));
    return differing.map((id) => `${id} of ${name} is not what it has told`);
  }

  #apply(change: DatabaseChange): void {
    if (!("collection" in change)) return;
    const { collection } = change;
    const documents = this.#collections.get(collection) ?? new Map<string, object | undefined>();
    if (change.type === "drop" || change.type === "rename") {
      this.#collections.delete(collection);
      if (change.type === "rename") this.#collections.set(change.to, documents);
      return;
    }
    const id = JSON.stringify(change.id);
    if (!this.#mayBe(collection, id, "previous" in change ? change.previous : undefined))
      this.#broke(`the ${change.type} of ${id} of ${collection} follows another document`);
    this.#collections.set(
      collection,
      documents.set(id, "value" in change ? change.value : undefined),
    );
  }

  #mayBe(collection: string, id: string, document: object | undefined): boolean {
    const documents = this.#collections.get(collection);
    if (!this.#isWhole && documents?.has(id) !== true) return true;
    return isDeepStrictEqual(documents?.get(id), document);
  }

  #broke(facts: string): void {
    this.#notes.broke("the feed gives the collections", facts);
  }
}

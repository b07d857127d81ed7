import { pick, type Random } from "@kvs/env/internal";
import { type Database, type ReadOptions } from "@kvs/protocol";
import { type ClusterHistory } from "../cluster-history.ts";
import { type ClusterNotes } from "../cluster-notes.ts";
import { type Journal, type JournalContents, scanJournal } from "./journal.ts";

/** A node measures staleness by its own clock, which may be slow by this factor. */
const DRIFT = 1.11;

/** What a read has seen. */
export interface JournalRead {
  readonly reader: string;
  readonly contents: JournalContents;
}

/** Reads of a journal at every level of consistency. Each sees a prefix of the history, and one as new as its level asks. */
export class JournalReads {
  /** Whether they are prefixes is known only at the end, when every write has its version. */
  readonly reads: JournalRead[] = [];
  readonly #journal: Journal;
  readonly #history: ClusterHistory;
  readonly #notes: ClusterNotes;

  constructor(journal: Journal, history: ClusterHistory, notes: ClusterNotes) {
    this.#journal = journal;
    this.#history = history;
    this.#notes = notes;
  }

  /** @throws {KvsError} what the reader is told. */
  async read(
    reader: string,
    { kv }: Pick<Database, "kv">,
    options: ReadOptions,
  ): Promise<JournalContents> {
    const { consistency = "linearizable", maxStalenessMs = 0 } = options;
    const dueNs =
      consistency === "local" ? -1 : this.#history.nowNs() - maxStalenessMs * DRIFT * 1e6;
    this.#history.operations++;
    const contents = await scanJournal(kv, options);
    this.reads.push({ reader, contents });
    const missed = this.#journal.writes.findIndex(
      ({ acknowledgedNs }, number) => acknowledgedNs < dueNs && !contents.receipts.has(number),
    );
    if (missed >= 0) {
      this.#notes.broke(
        "a read is as fresh as it asks",
        `${reader} lacks write ${missed} with ${JSON.stringify(options)}`,
      );
    }
    return contents;
  }

  /** Call it after the journal's audit. */
  requirePrefixes(): void {
    for (const { reader, contents } of this.reads) {
      const difference = this.#journal.differenceFromPrefix(contents);
      if (difference !== undefined)
        this.#notes.broke("a read sees a prefix of the history", `on ${reader}, ${difference}`);
    }
  }
}

export function drawReadOptions(random: Random): ReadOptions {
  const consistency = pick(random, ["linearizable", "bounded", "bounded", "local"] as const);
  return consistency === "bounded"
    ? { consistency, maxStalenessMs: pick(random, [100, 500, 2000]) }
    : { consistency };
}

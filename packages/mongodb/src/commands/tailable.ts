/** `find` with `tailable`: a cursor on a capped collection that stays open at the end. */
import { isKvsError } from "@kvs/env";
import {
  type Batch,
  type Batches,
  CURSOR_BATCH_BYTES,
  CURSOR_BATCH_DEFAULT,
  type FoundDocument,
  type RequestContext,
  type RequestOf,
  TAIL_WAIT_MS,
  objectOf,
  protocolError,
} from "@kvs/protocol/internal";
import type { Command, Reply, Scope } from "../command.ts";
import { LOCAL } from "../sessions/concerns.ts";
import { type CursorOptions, type Cursors, type Stream, batchesOf } from "./cursors.ts";
import { mongoError } from "./errors.ts";
import { collectionOf, membersOf } from "./members.ts";
import { type QueryParts, queryOf } from "./query.ts";

/** As in MongoDB: how long a `getMore` with `awaitData` waits unless it says otherwise. */
const AWAIT_MS = 1000;

export async function findTailable(
  command: Command,
  scope: Scope,
  cursors: Cursors,
  { options, parts }: { readonly options: CursorOptions; readonly parts: QueryParts },
): Promise<Reply> {
  const members = membersOf(command);
  if (options.isSingleBatch === true)
    throw mongoError("BadValue", "a tailable cursor cannot be used with singleBatch");
  const { skip = 0, limit = 0, ...selection } = parts;
  const query = queryOf(members, members, selection);
  const collection = collectionOf(command);
  const request = { type: "tail", collection, query, id: 0, after: 0, waitMs: 0 } as const;
  const awaitsData = members.flag("awaitData") === true;
  const stream = new TailableCursor(scope, request, { skip, limit, awaitsData });
  try {
    return await cursors.start(command, scope, { ...options, stream }, () => stream);
  } catch (error) {
    if (!isKvsError(error, "COLLECTION_NOT_FOUND")) throw error;
    return cursors.start(command, scope, options, () => batchesOf([]));
  }
}

interface TailOptions {
  readonly skip: number;
  /** 0 for none. */
  readonly limit: number;
  readonly awaitsData: boolean;
}

class TailableCursor implements Stream {
  readonly resumeToken = undefined;
  readonly #scope: Scope;
  readonly #awaitsData: boolean;
  /** Has the position behind `#unread`. */
  #request: RequestOf<"tail">;
  #context: RequestContext;
  #unread: FoundDocument[] = [];
  #toSkip: number;
  #left: number;
  /** The first batch never waits. */
  #waitMs = 0;
  #step: Batches<FoundDocument> | undefined;
  #isClosed = false;

  constructor(scope: Scope, request: RequestOf<"tail">, { skip, limit, awaitsData }: TailOptions) {
    this.#scope = scope;
    this.#request = request;
    this.#context = { consistency: scope.context.consistency };
    this.#awaitsData = awaitsData;
    this.#toSkip = skip;
    this.#left = limit === 0 ? Infinity : limit;
  }

  waitFor(waitMs: number = AWAIT_MS): void {
    this.#waitMs = this.#awaitsData ? waitMs : 0;
  }

  async next(count: number): Promise<Batch<FoundDocument>> {
    let leftMs = this.#waitMs;
    while (this.#unread.length === 0 && !this.#isClosed) {
      // A server that closes waits for the cursors that are being read, and this one has no end.
      if (this.#scope.isClosing?.() === true)
        throw protocolError("SHUTTING_DOWN", "the server is shutting down");
      const found = await this.#read(Math.min(leftMs, TAIL_WAIT_MS));
      this.#unread = found.slice(this.#toSkip);
      this.#toSkip -= found.length - this.#unread.length;
      if (found.length === 0 && (leftMs -= TAIL_WAIT_MS) <= 0) break;
    }
    const items: FoundDocument[] = [];
    let bytes = 0;
    for (const document of this.#unread) {
      bytes += document.data.length;
      if (items.length === Math.min(count, this.#left)) break;
      if (items.length > 0 && bytes > CURSOR_BATCH_BYTES) break;
      items.push(document);
    }
    this.#unread = this.#unread.slice(items.length);
    this.#left -= items.length;
    const heldBytes = this.#unread.reduce((sum, { data }) => sum + data.length, 0);
    return { items, isEnd: this.#left === 0, heldBytes };
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#step?.close();
  }

  async #read(waitMs: number): Promise<FoundDocument[]> {
    const step = await this.#scope.executor.execute({ ...this.#request, waitMs }, this.#context);
    this.#step = step;
    const all: FoundDocument[] = [];
    try {
      for (let isEnd = false; !isEnd;) {
        const batch = await step.next(CURSOR_BATCH_DEFAULT, CURSOR_BATCH_BYTES);
        all.push(...batch.items);
        ({ isEnd } = batch);
      }
    } finally {
      this.#step = undefined;
      await step.close();
    }
    const [position, ...documents] = all;
    this.#request = { ...this.#request, proof: undefined, ...objectOf(position!) };
    // The position holds on every node, so the cursor goes on here if another node becomes the leader.
    this.#context = { consistency: LOCAL };
    return documents;
  }
}

import { decodeDocument } from "@kvs/codec";
import {
  type FindQuery,
  type HostedDatabase,
  type LiveAnswer,
  type LiveDocument,
  type LivePosition,
  type RequestContext,
  hostedExecutor,
} from "@kvs/protocol/internal";

/** The result of a live query at one version. */
export interface Seen {
  readonly version: number;
  readonly documents: unknown[];
}

/** Follows a query by single polls, so that a test decides when it asks. */
export class Reader {
  /** The result after each step. */
  readonly seen: Seen[] = [];
  since: LivePosition | undefined;
  readonly #database: HostedDatabase;
  readonly #fields: { readonly collection: string; readonly query: FindQuery };
  #held: LiveDocument[] = [];

  constructor(database: HostedDatabase, query: FindQuery, collection = "c") {
    this.#database = database;
    this.#fields = { collection, query };
  }

  get documents(): unknown[] {
    return this.#held.map(({ data }) => decodeDocument(data));
  }

  get ids(): unknown[] {
    return this.documents.map((document) => (document as { _id: unknown })._id);
  }

  async poll(waitMs = 0, context: RequestContext = {}): Promise<LiveAnswer> {
    const request = { type: "live", ...this.#fields, since: this.since, waitMs } as const;
    const answer = await hostedExecutor(this.#database).execute(request, context);
    if (answer.isWhole) this.#held = [];
    for (const { version, edits } of answer.steps) {
      for (const { index, document } of edits) {
        if (document === undefined) this.#held.splice(index, 1);
        else this.#held.splice(index, 0, document);
      }
      this.seen.push({ version, documents: this.documents });
    }
    this.since = { token: answer.token, version: answer.version };
    return answer;
  }

  /** Polls until it has the result of the newest version. */
  async catchUp(): Promise<void> {
    const { version } = await this.#database.stats();
    await this.poll();
    while (this.since!.version < version) await this.poll(10);
  }
}

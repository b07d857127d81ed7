import type { DocumentObject } from "@kvs/codec";
import { type Collection, ExecutorCollection } from "./collections/collection.ts";
import { type Executor, OpenBatches, PLAIN, type CallerContext } from "../executors/executor.ts";
import type { AnswerTo, DataRequest } from "../requests/requests.ts";
import { Encoded, type RawEntry, type RawRange } from "../data/encoded.ts";
import type {
  RawAccess,
  RawCondition,
  RawCursor,
  RawOperation,
  RawPutOptions,
} from "./hosted-database.ts";
import { checkCollectionName } from "../base/names.ts";
import type { NumberedWrite } from "../data/numbered-write.ts";

/**
 * Implements `RawAccess` over an executor. `ExecutorDatabase` and `ExecutorTransaction` extend it,
 * so that a program can wrap them, or replace single methods, to build its own `HostedDatabase`.
 */
export class RawView<E extends Executor = Executor> implements RawAccess {
  readonly executor: E;
  readonly #reads: CallerContext;

  /** @param reads The context of reads. */
  constructor(executor: E, reads: CallerContext = PLAIN) {
    this.executor = executor;
    this.#reads = reads;
  }

  documents(collection: string, write?: NumberedWrite): Collection<DocumentObject> {
    checkCollectionName(collection);
    const { executor } = this;
    const more = { ...this.#reads, write };
    const bound: Executor = {
      execute: <R extends DataRequest>(request: R, context: CallerContext) =>
        executor.execute(request, { ...context, ...more }) as AnswerTo<R>,
    };
    return new ExecutorCollection(bound, collection);
  }

  getRaw(key: Uint8Array): RawEntry | undefined | Promise<RawEntry | undefined> {
    return this.executor.execute({ type: "get", key: new Encoded(key) }, this.#reads);
  }

  async putRaw(key: Uint8Array, value: Uint8Array, options: RawPutOptions): Promise<number> {
    const { ifVersion, ttlMs, write } = options;
    const put = { key: new Encoded(key), value: new Encoded(value), ifVersion, ttlMs };
    return this.executor.execute({ type: "put", ...put }, { write });
  }

  async deleteRaw(key: Uint8Array, { ifVersion, write }: RawCondition): Promise<boolean> {
    return this.executor.execute({ type: "delete", key: new Encoded(key), ifVersion }, { write });
  }

  async batchRaw(operations: readonly RawOperation[], write?: NumberedWrite): Promise<number> {
    const encoded = operations.map((operation) =>
      operation.type === "delete"
        ? { type: "delete" as const, key: new Encoded(operation.key) }
        : { ...operation, key: new Encoded(operation.key), value: new Encoded(operation.value) },
    );
    return this.executor.execute({ type: "batch", operations: encoded }, { write });
  }

  async insertRaw(
    collection: string,
    documents: readonly Uint8Array[],
    ordered: () => void,
    write?: NumberedWrite,
  ): Promise<string[]> {
    const encoded = documents.map((bytes) => new Encoded(bytes));
    const request = { type: "insert", collection, documents: encoded } as const;
    // `ordered` is called once later writes can no longer overtake the request.
    let isOrdered = false;
    const release = (): void => {
      if (!isOrdered) ordered();
      isOrdered = true;
    };
    let isHeld = false;
    const hold = (): (() => void) => {
      isHeld = true;
      return release;
    };
    const answer = this.executor.execute(request, { write, hold });
    if (!isHeld) release();
    return answer as string[] | Promise<string[]>;
  }

  scanRaw(range: RawRange): RawCursor {
    const entries = new OpenBatches(this.executor.execute({ type: "scan", range }, this.#reads));
    return {
      async next(entriesMax, bytesMax) {
        const { items, isEnd } = await entries.next(entriesMax, bytesMax);
        return { entries: items, isEnd };
      },
      close: () => void entries.close(),
    };
  }
}

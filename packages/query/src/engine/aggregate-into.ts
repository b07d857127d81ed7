/**
 * Answers the request `aggregateInto`: a pipeline that ends in `$out` or `$merge`. There are three ways to write its results.
 *
 * 1. In one commit. A pipeline that reads its target is then a serializable transaction. Any other reads a snapshot, or it
 *    would conflict for ever with the writers of a busy collection.
 * 2. `$out` fills a new collection in parts, and a last commit gives that the name of the target. So it is atomic at any size.
 * 3. `$merge` commits part after part, and is never begun again once it has.
 *
 * An atomic request takes the first way, and an `$out` that proves too large for it the second. A request that needs
 * atomicity only for each document takes the second or third, unless it reads its target and is short.
 */
import { KvsError, isKvsError, eitherSignal, throwIfCanceled } from "@kvs/env/internal";
import {
  type AggregateIntoRequest,
  Encoded,
  type Modification,
  type RequestContext,
  afterParts,
  protocolError,
} from "@kvs/protocol/internal";
import { type CollectionService } from "./catalog/collection-service.ts";
import { type DocumentRows } from "../execution/document-rows.ts";
import { insertInto } from "../execution/collection-writes.ts";
import { ModifyDocuments } from "../execution/modify-documents.ts";
import { unlessDropped } from "../execution/unless-dropped.ts";
import { whileMoved } from "../indexes/named-writes.ts";
import { emptiedMark } from "../rows/change-log-rows.ts";
import { type StoredAnswers } from "../rows/stored-answers.ts";
import { LIST_BYTES, LIST_DOCUMENTS, writeInParts } from "../rows/write-parts.ts";
import { type StoredDocument } from "../language/sort/sorted-runs.ts";
import { begin } from "../execution/aggregate/aggregate.ts";
import { PipelineRun } from "../execution/aggregate/pipeline-run.ts";
import { NO_INPUT, type Stream } from "../execution/aggregate/stage.ts";
import { type Target, type Writer } from "../execution/aggregate/write-stages.ts";

export interface AggregateIntoDependencies {
  readonly documents: DocumentRows;
  readonly answers: StoredAnswers;
  readonly collections: CollectionService;
}

/** A pipeline that has begun. */
interface Results {
  readonly stream: Stream;
  readonly writer: Writer;
  readonly makesObjectIds: boolean;
}

/** A target that counts the documents which are written to it. */
type CountingTarget = Target & { writtenCount: number };

export class AggregateInto {
  readonly #deps: AggregateIntoDependencies;
  readonly #documents: DocumentRows;
  readonly #request: AggregateIntoRequest;
  readonly #context: RequestContext;
  readonly #readsTarget: boolean;

  constructor(
    deps: AggregateIntoDependencies,
    request: AggregateIntoRequest,
    context: RequestContext,
  ) {
    const { documents } = deps;
    this.#deps = deps;
    this.#documents = documents.within(documents.rows, request.bypassValidation === true);
    this.#request = request;
    this.#context = context;
    this.#readsTarget = request.collection === request.into || request.reads.includes(request.into);
  }

  /** @returns Whether something was written. */
  async run(): Promise<boolean> {
    const { rows } = this.#documents;
    const call = rows.begin(false);
    try {
      const isOut = await this.#withResults(this.#documents, async ({ writer }) => writer.isOut);
      const hasWritten = await this.#write(isOut);
      if (!hasWritten) await this.#createTarget();
      return hasWritten;
    } finally {
      rows.end(call);
    }
  }

  async #write(isOut: boolean): Promise<boolean> {
    const isAtomic = this.#request.atomicity !== "document";
    if (isAtomic || this.#readsTarget) {
      const hasWritten = await this.#inOneCommit(!isAtomic).catch(unlessTooLarge);
      if (hasWritten !== undefined) return hasWritten;
    }
    return isOut ? whileMoved(() => this.#replaceTarget()) : this.#merge(isAtomic);
  }

  /** A pipeline that succeeds has a target afterwards, even if it has no results. */
  async #createTarget(): Promise<void> {
    const { database, spaces } = this.#documents.resolver;
    await this.#targetSpace();
    await spaces.ensure(database, "collection", this.#request.into);
  }

  async #merge(isAtomic: boolean): Promise<boolean> {
    if (!isAtomic) return this.#mergeInParts();
    const message =
      "the pipeline's output is too large for one commit; nothing was changed. " +
      "Run $merge in several parts, each limited by a $match";
    throw new KvsError("TXN_TOO_LARGE", message, { outcome: "none" });
  }

  /** @param isShort Whether the commit is bounded as a part is. */
  async #inOneCommit(isShort: boolean): Promise<boolean> {
    const documents = this.#documents;
    const space = await this.#targetSpace();
    const sources = this.#readsTarget ? await this.#sourceSpaces() : [];
    return documents.rows.atomically({ space, sources }, this.#context, (rows) => {
      const within = isShort ? documents.within(rows).asPart() : documents.within(rows);
      return this.#withResults(this.#readsTarget ? within : documents, async (results) => {
        const { stream, writer } = results;
        const target = this.#targetIn(within, results);
        await writer.begin(target);
        if (target.writtenCount > 0) {
          const mark = emptiedMark(space); // for the log of a continuous backup
          await rows.write([mark.key], () => [mark]);
        }
        for await (const some of stream) await writer.write(some, target);
        return target.writtenCount > 0;
      });
    });
  }

  /** Returns the space of the target, which the first write creates. Only a gateway's target is created here. */
  #targetSpace(): Promise<number> {
    const { into } = this.#request;
    const { resolver } = this.#documents;
    return whileMoved(async () => {
      await this.#deps.collections.createImplied(into, this.#context);
      return (await unlessDropped(resolver, into, this.#context, () =>
        resolver.space(into, true),
      ))!;
    });
  }

  async #sourceSpaces(): Promise<number[]> {
    const { collection, reads } = this.#request;
    const names = collection === "" ? reads : [collection, ...reads];
    const spaces = await Promise.all(names.map(async (name) => this.#documents.space(name)));
    return spaces.filter((space) => space !== undefined);
  }

  /** @throws {KvsError} `COLLECTION_MOVED` if the indexes or rules of the target have changed meanwhile. */
  async #replaceTarget(): Promise<boolean> {
    const { into: collection } = this.#request;
    const { rows } = this.#documents;
    const fill = (space: number): Promise<void> =>
      this.#withResults(this.#documents, async ({ stream, writer, makesObjectIds }) => {
        const write = (part: readonly StoredDocument[]): Promise<void> => {
          const staged = this.#documents.inUnnamed(space);
          const limited = part.length > 1 ? staged.asPart() : staged;
          const modify = async (operations: readonly Modification[]): Promise<void> => {
            const documents = operations.map(({ content }) => new Encoded(content!));
            await insertInto(limited, { type: "insert", collection, documents }, {});
          };
          return writer.write(part, { source: staged.source(collection), makesObjectIds, modify });
        };
        for await (const list of listsOf(stream))
          await writeInParts(list, write, { rows, context: this.#context });
      });
    await this.#deps.collections.replace(collection, fill, this.#context);
    return true;
  }

  async #mergeInParts(): Promise<boolean> {
    const documents = this.#documents;
    const { rows } = documents;
    const { kill, span, onCommit } = this.#context;
    let writtenCount = 0;
    const write = async (results: Results, part: readonly StoredDocument[]): Promise<void> => {
      this.#context.onPart?.();
      const space = await this.#targetSpace();
      const isPart = part.length > 1;
      const count = await rows.atomically(
        { space, isPart },
        { kill, span, onCommit },
        async (transaction) => {
          const within = documents.within(transaction);
          const target = this.#targetIn(isPart ? within.asPart() : within, results);
          await results.writer.write(part, target);
          return target.writtenCount;
        },
      );
      writtenCount += count;
    };
    try {
      await this.#documents.space(this.#request.into); // refuses a view
      await this.#withResults(documents, async (results) => {
        await results.writer.begin(this.#targetIn(documents, results));
        for await (const list of listsOf(results.stream))
          await writeInParts(list, (part) => write(results, part), {
            rows,
            context: this.#context,
          });
      });
      return writtenCount > 0;
    } catch (error) {
      throw afterParts(error, writtenCount);
    }
  }

  #targetIn(documents: DocumentRows, { makesObjectIds }: Results): CountingTarget {
    const { into: collection } = this.#request;
    const target: CountingTarget = {
      source: documents.source(collection),
      makesObjectIds,
      writtenCount: 0,
      modify: async (operations) => {
        const request = { type: "modify", collection, operations, onError: "undo" } as const;
        const modifying = new ModifyDocuments(documents, this.#deps.answers, request, {});
        const { modified = 0, deleted = 0, inserted = [] } = await modifying.run();
        target.writtenCount += modified + deleted + inserted.length;
      },
    };
    return target;
  }

  /** Runs the pipeline on these documents for as long as its caller waits. */
  async #withResults<T>(sources: DocumentRows, use: (results: Results) => Promise<T>): Promise<T> {
    const { signal: lost, kill } = this.#context;
    const signal = kill === undefined ? lost : eitherSignal(kill, lost);
    const run = new PipelineRun(sources, this.#context, this.#context);
    const cancel = (): void => run.cancel();
    if (signal?.aborted === true) cancel();
    signal?.addEventListener("abort", cancel);
    run.meter.start();
    try {
      const { pipeline, writer, aggregation } = await begin(this.#request, run);
      if (writer?.collection !== this.#request.into) {
        const message =
          "the pipeline's output collection differs from the one named in the request";
        throw protocolError("PROTOCOL_BAD_REQUEST", message);
      }
      const makesObjectIds = aggregation.makesObjectIds === true;
      return await use({ stream: pipeline.stage(NO_INPUT), writer, makesObjectIds });
    } catch (error) {
      if (!isKvsError(error, "CANCELED")) throw error;
      throwIfCanceled(kill);
      // Retryable, or a cluster would take it as the final answer of a write whose client sends it again.
      const options = { outcome: "none", retryable: true } as const;
      throw new KvsError("CANCELED", "the pipeline was canceled", options);
    } finally {
      signal?.removeEventListener("abort", cancel);
      await run.close();
    }
  }
}

function unlessTooLarge(error: unknown): undefined {
  if (!isKvsError(error, "TXN_TOO_LARGE", "TXN_BATCH_TOO_LARGE")) throw error;
}

/** The results in lists that usually fit a part. */
async function* listsOf(results: Stream): AsyncGenerator<StoredDocument[], void, undefined> {
  const list: StoredDocument[] = [];
  let bytes = 0;
  for await (const documents of results) {
    for (const { id, data } of documents) {
      // A copy, because a view would keep in memory all that was scanned with it.
      list.push({ id, data: data.length < LIST_BYTES ? data.slice() : data });
      bytes += data.length;
      if (list.length < LIST_DOCUMENTS && bytes < LIST_BYTES) continue;
      yield list.splice(0);
      bytes = 0;
    }
  }
  if (list.length > 0) yield list;
}

import { type Aggregation, aggregateRequest } from "../../requests/aggregate.ts";
import { refuseCallback } from "../../base/arguments.ts";
import { readAll, readFirst, stepsOf } from "./cursor.ts";
import type { FoundDocument } from "../../data/encoded.ts";
import {
  type Batches,
  type Executor,
  OpenBatches,
  PLAIN,
  type CallerContext,
} from "../../executors/executor.ts";
import type { PipelineExplanation } from "../../data/explanation.ts";
import { adviseOnMisnamedCalls } from "../misnamed-calls.ts";
import { protocolError } from "../../base/protocol-error.ts";

/**
 * The results of a pipeline, which runs when you first use the cursor. Use it once, like a
 * `Cursor`. A pipeline that ends in `$out` or `$merge` has no results, and its cursor ends once the
 * write is durable.
 */
export interface AggregateCursor<T> extends AsyncIterable<T> {
  /** Returns all results in an array. */
  toArray(): Promise<T[]>;
  /** Returns the first result, or `undefined` if there is none. */
  first(): Promise<T | undefined>;
  /**
   * Runs the pipeline without its `$out` or `$merge`, discards the results, and reports what each
   * stage did.
   */
  explain(): Promise<PipelineExplanation>;
}

/** Implements `AggregateCursor` over an executor. */
export class PipelineCursor<T> implements AggregateCursor<T> {
  readonly #executor: Executor;
  readonly #collection: string;
  readonly #aggregation: Aggregation;
  readonly #context: CallerContext;
  #isUsed = false;

  static {
    adviseOnMisnamedCalls(this.prototype, "cursor");
  }

  constructor(
    executor: Executor,
    collection: string,
    aggregation: Aggregation,
    context: CallerContext,
  ) {
    this.#executor = executor;
    this.#collection = collection;
    this.#aggregation = aggregation;
    this.#context = context;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<T, void, undefined> {
    for await (const documents of stepsOf(this.#use()())) yield* documents as Iterable<T>;
  }

  async toArray(callback?: unknown): Promise<T[]> {
    refuseCallback("toArray", callback);
    return (await readAll(this.#use())) as T[];
  }

  async first(callback?: unknown): Promise<T | undefined> {
    refuseCallback("first", callback);
    return (await readFirst(this.#use()())) as T | undefined;
  }

  async explain(): Promise<PipelineExplanation> {
    const [explanation] = await readAll(this.#use({ ...this.#aggregation, explain: true }));
    return explanation as unknown as PipelineExplanation;
  }

  /** @returns What starts the pipeline. @throws {KvsError} `BAD_OPTION` the second time. */
  #use(aggregation = this.#aggregation): () => Batches<FoundDocument> {
    if (this.#isUsed)
      throw protocolError("BAD_OPTION", "a cursor can be used only once; call aggregate again");
    this.#isUsed = true;
    const request = aggregateRequest(this.#collection, aggregation);
    if (request.type === "aggregate")
      return () => new OpenBatches(this.#executor.execute(request, this.#context));
    return () => ({
      next: async () => {
        await this.#executor.execute(request, PLAIN);
        return { items: [], isEnd: true };
      },
      close: async () => undefined,
    });
  }
}

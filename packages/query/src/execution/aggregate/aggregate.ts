/** Answers the request `aggregate`: docs/aggregation.md. */
import {
  type DocumentValue,
  decodeExactInTurns,
  entriesOf,
  isDocument,
  toPlain,
} from "@kvs/codec/internal";
import {
  type AggregateIntoRequest,
  type AggregateRequest,
  type Aggregation,
  type Batch,
  type Batches,
  type FoundDocument,
  type PipelineExplanation,
  QUERY_LIMITS,
  QUERY_VALUES_MAX,
  type RequestContext,
  checkInteger,
  notUnderRules,
  protocolError,
} from "@kvs/protocol/internal";
import { parseCollation } from "../../language/collation/collation.ts";
import { type DocumentRows } from "../document-rows.ts";
import { metaNamesIn } from "../../language/document-meta.ts";
import { queryError } from "../../language/query-error.ts";
import { type StoredDocument, bytesOfAll } from "../../language/sort/sorted-runs.ts";
import { PipelineRun } from "./pipeline-run.ts";
import { type Pipeline, compilePipeline } from "./pipeline.ts";
import { listIfSlow } from "./slow-pipelines.ts";
import { NO_INPUT, StageCall, type PipelineContext, givenStages } from "./stage.ts";
import { type Writer, compileWriter } from "./write-stages.ts";

/** The result documents of a request, in batches. They may come from several pipelines that share one `PipelineRun`. */
export type Results = AsyncGenerator<readonly StoredDocument[], void, undefined>;

/** A cursor over the results of a pipeline. The pipeline starts to run at the first call of `next`. */
export class PipelineResults implements Batches<FoundDocument> {
  readonly #run: PipelineRun;
  readonly #steps: Results;
  readonly #decodes: boolean;
  /** The latest batch from the pipeline. The first `#used` of its documents have been returned. */
  #found: readonly StoredDocument[] = [];
  #used = 0;

  constructor(
    documents: DocumentRows,
    context: RequestContext,
    resultsOf: (run: PipelineRun) => Results,
  ) {
    this.#run = new PipelineRun(documents, context, context);
    this.#steps = thenClosing(resultsOf(this.#run), this.#run);
    this.#decodes = context.decodes === true;
    documents.rows.sortSpace.whenLost?.(this, closerOf(this.#run));
  }

  async next(itemsMax: number, bytesMax: number): Promise<Batch<FoundDocument>> {
    const items: FoundDocument[] = [];
    const startMs = this.#run.meter.timeMs;
    this.#run.meter.start();
    try {
      for (let bytes = 0; items.length < itemsMax && bytes < bytesMax;) {
        if (this.#used < this.#found.length) {
          items.push(this.#found[this.#used++]!);
          bytes += items.at(-1)!.data.length;
          continue;
        }
        // Return what is there, so that a caller that stops iterating early has not waited for a further batch.
        if (this.#decodes && items.length > 0) break;
        if (this.#run.meter.isStepOver(startMs, items.length)) break;
        const step = await this.#steps.next();
        if (step.done === true) return { items, isEnd: true };
        [this.#found, this.#used] = [step.value, 0];
      }
      const heldBytes = Math.max(this.#run.heldBytes, bytesOfAll(this.#found));
      return { items, isEnd: false, heldBytes };
    } finally {
      this.#run.meter.stop();
    }
  }

  async close(): Promise<void> {
    this.#run.cancel();
    this.#found = [];
    // If a call of `next` is under way and fails, that call reports the failure.
    await this.#steps.return().catch(() => undefined);
  }
}

/**
 * Returns the callback that closes a run after its cursor was garbage collected. A closure made in the constructor
 * could keep the cursor alive, and would then never be called.
 */
function closerOf(run: PipelineRun): () => void {
  return () => void run.close().catch(() => undefined);
}

async function* thenClosing(results: Results, run: PipelineRun): Results {
  try {
    yield* results;
  } finally {
    await run.close();
  }
}

export async function* aggregateResults(request: AggregateRequest, run: PipelineRun): Results {
  const { pipeline, writer, aggregation } = await begin(request, run);
  if (aggregation.explain === true)
    yield [await run.encode((await explain(pipeline, run)) as never, "explain")];
  else if (writer === undefined) yield* pipeline.stage(NO_INPUT);
  else
    throw badRequest(
      "a pipeline that ends in $out or $merge must be sent as an aggregate-into request",
    );
}

async function explain(
  { stage, query, calls }: Pipeline,
  run: PipelineRun,
): Promise<PipelineExplanation> {
  const explanation = query.explaining();
  let documentsReturned = 0;
  for await (const documents of stage(NO_INPUT)) documentsReturned += documents.length;
  const { timeMs } = run.meter;
  const ofQuery = explanation();
  return {
    ...(ofQuery && { query: ofQuery }),
    stages: calls.map(({ report }) => report),
    documentsReturned,
    timeMs,
  };
}

interface Begun {
  readonly aggregation: Aggregation;
  readonly pipeline: Pipeline;
  readonly writer: Writer | undefined;
}

/** Opens the snapshot that the pipeline reads, and then compiles the pipeline. */
export async function begin(
  request: AggregateRequest | AggregateIntoRequest,
  run: PipelineRun,
): Promise<Begun> {
  const { collection, reads } = request;
  const collections = collection === "" ? reads : [collection, ...reads];
  const aggregation = await openAggregation(collections, request.pipeline.bytes, run);
  const { hint, comment } = aggregation;
  run.isExplained = aggregation.explain === true;
  const within = contextOf(aggregation, run, collection === "" ? undefined : run.firstCollation);
  const stages = givenStages(aggregation.pipeline as never, "pipeline");
  const given = [...stages];
  const last = stages.at(-1);
  const writes = last?.name === "$out" || last?.name === "$merge";
  const writer = writes ? compileWriter(new StageCall(stages.pop()!, within)) : undefined;
  if (collection === "" && stages[0]?.name !== "$documents")
    throw queryError(
      "QUERY_BAD_OPERAND",
      "a pipeline without a collection must begin with $documents",
      { mongoCode: 73 },
    );
  const source = { collection, comment, ...(hint !== undefined && { hint }) };
  const pipeline = await compilePipeline(stages, within, source);
  listIfSlow(given, pipeline, within, source);
  return { aggregation, writer, pipeline };
}

/** Opens the snapshot that a request reads, decodes the request's options, and sets its time limit. */
export async function openAggregation(
  collections: readonly string[],
  bytes: Uint8Array,
  run: PipelineRun,
): Promise<Aggregation> {
  await run.open(collections);
  const aggregation = await decodeAggregation(bytes, run);
  const { maxTimeMS = 0 } = aggregation;
  if (aggregation.explain === true && run.isRuled) throw notUnderRules("explain");
  run.maxTimeMS = toPlain(maxTimeMS) as number;
  checkInteger("maxTimeMS", run.maxTimeMS, 0);
  return aggregation;
}

export async function decodeAggregation(bytes: Uint8Array, run: PipelineRun): Promise<Aggregation> {
  const given = await decodeExactInTurns(
    bytes,
    { ...QUERY_LIMITS, valuesMax: QUERY_VALUES_MAX },
    run,
  );
  if (given === undefined)
    throw queryError(
      "QUERY_TOO_LARGE",
      `the pipeline exceeds the limit of ${QUERY_VALUES_MAX} values; split it`,
    );
  if (!isDocument(given))
    throw badRequest("an aggregate request must be an object with the pipeline and its options");
  return Object.fromEntries(entriesOf(given)) as unknown as Aggregation;
}

/** @param own The default collation of the pipeline's collection. It applies if the request names none. */
export function contextOf(
  aggregation: Aggregation,
  run: PipelineRun,
  own: object | undefined,
): PipelineContext {
  const variables = new Map<string, DocumentValue>();
  let metaNames: ReturnType<typeof metaNamesIn> | undefined;
  const within: PipelineContext = {
    run,
    metaNames: () => (metaNames ??= metaNamesIn(aggregation.pipeline)),
    collation: parseCollation(aggregation.collation ?? own),
    scope: { ...run.scope, variables },
    parents: [],
    compile: (stages, inner, collection) =>
      compilePipeline(stages, inner, collection === undefined ? undefined : { collection }),
  };
  const call = new StageCall({ name: "let", operand: null, at: "let" }, within);
  for (const [name, expression] of call.variables(aggregation.let as never)) {
    variables.set(name, call.constant(expression, `the variable ${name}`, 4_890_500)!);
  }
  return within;
}

function badRequest(message: string): Error {
  return protocolError("PROTOCOL_BAD_REQUEST", message);
}

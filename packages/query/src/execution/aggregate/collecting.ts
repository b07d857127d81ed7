/**
 * Lets a stage that builds new documents, such as `$project`, take its input from the pages when no
 * later stage does. The stages before it then run on decoded paths, and only its results are encoded.
 *
 * 1. A sink is offered a document only after all earlier ones have reached it. So the collected
 *    results precede the next batch of the stage's stream.
 * 2. A full collector declines a document. That document comes through the stream, which empties
 *    the collector.
 */
import { type AnyDocument, encodeDocument } from "@kvs/codec";
import { type Evaluation } from "../../language/expression/evaluation.ts";
import { type StoredDocument } from "../../language/sort/sorted-runs.ts";
import { type DocumentSink } from "../../language/stored/document-sink.ts";
import { type Paths } from "../../language/stored/path-reader.ts";
import { STEP_WORK } from "../../language/stored/work-limit.ts";
import { type DecodedStage } from "./passing-on.ts";
import { type StageMemory } from "./pipeline-memory.ts";
import { type Stage, type StageCall, type Stream, mapped } from "./stage.ts";

/** The room starts small and grows, so that a caller that wants few results waits for few. */
const ROOM_BYTES = { first: 16 << 10, max: 512 << 10, growth: 4 };
/** The memory of a result beside its bytes. */
const RESULT_BYTES = 128;

/** @param paths All that `apply` reads or copies. */
export function collecting(
  call: StageCall,
  stage: Stage,
  paths: Paths,
  apply: DecodedStage["apply"],
): Stage {
  // The offer of a `$match` lets a scan skip the documents that it drops (filter-first-reader.ts).
  // That saves more, unless the matches have to be joined.
  const follows = (name: string): boolean => call.earlier.some((each) => each.name === name);
  if (follows("$match") && !follows("$lookup")) return stage;
  return (input) => {
    const output = stage(input);
    const { offerTo } = output;
    if (offerTo === undefined) return output;
    const collector = new Collector(call, paths, apply);
    input.offerTo!({ documents: collector }); // an offer of the next stage replaces this one
    return { [Symbol.asyncIterator]: () => collector.mergedWith(output), offerTo };
  };
}

class Collector implements DocumentSink {
  readonly paths: Paths;
  readonly #call: StageCall;
  readonly #apply: DecodedStage["apply"];
  readonly #memory: StageMemory;
  /** The collected results, followed by those that are only prepared. */
  #results: StoredDocument[] = [];
  #count = 0;
  #bytes = 0;
  #roomBytes = ROOM_BYTES.first;

  constructor(call: StageCall, paths: Paths, apply: DecodedStage["apply"]) {
    this.paths = paths;
    this.#call = call;
    this.#apply = apply;
    this.#memory = call.run.memory.reserve(call.at);
  }

  prepare(documents: readonly AnyDocument[], run: Evaluation): boolean {
    const results = this.#results;
    if (results.length > this.#count) results.length = this.#count;
    if (documents.length === 0) return true;
    const output = this.#bytes < this.#roomBytes ? this.#apply(documents, run) : undefined;
    if (output === undefined) return false;
    let bytes = 0;
    for (const document of output) {
      const data = encodeDocument(document);
      run.spend(data.length / STEP_WORK);
      results.push({ id: undefined, data });
      bytes += RESULT_BYTES + data.length;
    }
    this.#bytes += bytes;
    return this.#memory.tryAdd(bytes);
  }

  commit(): void {
    this.#count = this.#results.length;
  }

  /** Yields the collected results, and those of the stage's stream, in their order. */
  async *mergedWith(stream: Stream): AsyncGenerator<readonly StoredDocument[]> {
    const batches = stream[Symbol.asyncIterator]();
    try {
      for (;;) {
        const next = batches.next();
        await next.catch(() => undefined); // a later `$limit` may end the stream before the failure
        if (this.#bytes > 0) yield* this.#collected();
        const step = await next;
        if (step.done === true) return;
        yield step.value;
      }
    } finally {
      this.#memory.release();
      await batches.return?.();
    }
  }

  async *#collected(): Stream {
    const results = this.#results.slice(0, this.#count);
    if (this.#bytes >= this.#roomBytes)
      this.#roomBytes = Math.min(ROOM_BYTES.growth * this.#roomBytes, ROOM_BYTES.max);
    this.#results = [];
    this.#count = 0;
    this.#bytes = 0;
    yield* mapped([results], this.#call.run, (result) => result);
    this.#memory.release();
  }
}

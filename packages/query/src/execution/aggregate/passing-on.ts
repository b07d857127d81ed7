import { type AnyDocument } from "@kvs/codec";
import { type Evaluation } from "../../language/expression/evaluation.ts";
import { type DocumentSink, type SlotSink } from "../../language/stored/document-sink.ts";
import { type Paths } from "../../language/stored/path-reader.ts";
import { type Stage, type StageCall } from "./stage.ts";

/** What a stage does to decoded documents, which have only the paths that the pipeline reads. */
export interface DecodedStage {
  /** The paths that the stage itself reads. `undefined` if it needs whole documents. */
  readonly paths: Paths | undefined;
  /** Set if its output has nothing else of its input than these paths, and what it computes. */
  readonly keptPaths?: Paths | undefined;
  /**
   * Returns the output for these documents, without changing them, or `undefined` to decline them.
   * It pays for its work through `run`.
   */
  readonly apply: (
    documents: readonly AnyDocument[],
    run: Evaluation,
  ) => readonly AnyDocument[] | undefined;
  /** Does the same on slots, and prepares each output in `next`. `undefined` if it cannot fill the slots of `next`. */
  readonly inPlace?: (next: SlotSink) => Omit<SlotSink, "begin"> | undefined;
}

/**
 * Lets a stage pass the offer of a later stage on to its own input. Documents then go from their
 * pages through all these stages to the stage that groups or drops them, and none is encoded on the way.
 */
export function passingOn(call: StageCall, stage: Stage, decoded: DecodedStage): Stage {
  const { paths, apply, inPlace } = decoded;
  if (paths === undefined) return stage;
  call.decoded = decoded;
  const before = (next: DocumentSink): DocumentSink => {
    let count = 0;
    const counting = (later: SlotSink): SlotSink | undefined => {
      const begin = (): void => {
        count = 0;
        later.begin();
      };
      const prepare = (run: Evaluation): boolean => {
        count++;
        return later.prepare(run);
      };
      const own = inPlace?.({ slots: later.slots, begin, prepare });
      return own && { slots: own.slots, begin, prepare: own.prepare };
    };
    return {
      inPlace: next.inPlace && counting(next.inPlace),
      paths: [...paths, ...next.paths],
      prepare(documents, run) {
        const output = apply(documents, run);
        if (output === undefined) return false;
        count = output.length;
        return next.prepare(output, run);
      },
      commit() {
        call.report.documentsReturned += count;
        next.commit();
      },
    };
  };
  return (input) => {
    const output = stage(input);
    const { offerTo } = input;
    if (offerTo === undefined) return output;
    return {
      [Symbol.asyncIterator]: () => output[Symbol.asyncIterator](),
      offerTo: ({ documents, onlyDrops }) =>
        documents && offerTo({ documents: before(documents), onlyDrops }),
    };
  };
}

import { type AnyDocument } from "@kvs/codec";
import { type TurnBudget } from "@kvs/env";
import { type Evaluation, type ExpressionScope } from "../expression/evaluation.ts";
import { type ExternalSorter, sizeOf } from "../sort/external-sorter.ts";
import { type SortKey, sortKeyOf } from "../sort/sort-key.ts";
import { type SortSpec } from "../sort/sort-spec.ts";
import { PathReader, type Paths } from "./path-reader.ts";
import { SlotSortKeys } from "./slot-sort-keys.ts";
import { DocumentSlots, type Slot } from "./slots.ts";
import { TrialEvaluation, WorkLimit } from "./work-limit.ts";

/**
 * Consumes the matches of a query while they are read, so that they are never copied or encoded.
 * It may decline any document, which then reaches it as an ordinary result of the query.
 *
 * A stage that changes documents passes them on to the sink of the next stage. One stored document
 * may become several on the way, and all of them are taken or none.
 */
export interface DocumentSink {
  /** The documents that it is given may lack everything else. */
  readonly paths: Paths;
  /**
   * Does all that may fail or decline, and has no effect. Expressions use `run`, after setting its
   * `root`. An error declines too.
   *
   * @param documents They must not be changed.
   */
  prepare(documents: readonly AnyDocument[], run: Evaluation): boolean;
  /** Takes the documents that `prepare` has just accepted. */
  commit(): void;
  /** Takes the place of `prepare`, if every stage between the query and the sink has it. */
  readonly inPlace?: SlotSink | undefined;
}

/** Prepares documents that are not decoded. */
export interface SlotSink {
  /** The caller points them at the values of each document. */
  readonly slots: readonly Slot[];
  /** Begins the next stored document, and forgets what was prepared. */
  begin(): void;
  /** As `DocumentSink.prepare`, for one more document: the one that the slots show. */
  prepare(run: Evaluation): boolean;
}

/** Offers the stored document in [from, to), and returns whether it was taken. */
type Feed = (bytes: Uint8Array, from: number, to: number, lengthsAt?: number) => boolean;

/** Returns a function that offers stored documents to a sink. */
export function feeding(
  sink: DocumentSink,
  scope: ExpressionScope,
  budget: TurnBudget | undefined,
): Feed {
  const work = new WorkLimit(budget);
  const run = new TrialEvaluation(scope, work);
  const prepare =
    sink.inPlace === undefined
      ? preparingDecoded(sink, run, work)
      : preparingInPlace(sink.inPlace, run);
  return (bytes, from, to, lengthsAt) => {
    if (run.hasFailed || !work.begin() || !work.spendOnWalk(to - from)) return false;
    try {
      if (!prepare(bytes, from, to, lengthsAt)) return false;
    } catch (error) {
      run.noteError(error);
      return false;
    }
    sink.commit();
    return true;
  };
}

function preparingDecoded(sink: DocumentSink, run: Evaluation, work: WorkLimit): Feed {
  const reader = new PathReader(sink.paths);
  const only: AnyDocument[] = [{}];
  return (bytes, from, to, lengthsAt) => {
    const document = reader.readInPlace(bytes, from, to, lengthsAt);
    if (!work.spend(reader.decodedBytes) || document === undefined) return false;
    only[0] = document;
    return sink.prepare(only, run);
  };
}

function preparingInPlace(sink: SlotSink, run: Evaluation): Feed {
  const document = new DocumentSlots(sink.slots);
  return (bytes, from, to, lengthsAt) => {
    if (!document.fill(bytes, from, to, lengthsAt)) return false;
    sink.begin();
    return sink.prepare(run);
  };
}

/**
 * A sink that takes the documents which a sort with a limit would drop.
 *
 * @param position Returns the position of the offered document, if the sorter's keys end with it.
 */
export function droppingLate(
  sort: SortSpec,
  sorter: () => ExternalSorter | undefined,
  position?: () => number | undefined,
): DocumentSink {
  // A string `_id` is not in the page. So where the `_id` only breaks ties, the other fields decide, and ties are not dropped.
  const breaksTies = sort.length > 1 && sort.at(-1)!.path.text === "_id";
  const fields = breaksTies ? sort.slice(0, -1) : sort;
  const isLate = (key: SortKey): boolean => {
    const last = breaksTies ? undefined : position?.();
    return sorter()?.isTooLate(last === undefined ? key : [...key, last]) === true;
  };
  const keys = new SlotSortKeys(fields);
  return {
    paths: fields.map(({ path }) => path.names),
    inPlace: {
      slots: keys.slots,
      begin: () => undefined,
      prepare: (run) => isLate(keys.read(run)),
    },
    prepare: (documents, run) =>
      documents.every((document) => {
        // `$unwind` may have made many copies, and a collation key takes much longer than decoding its string.
        if (documents.length > 1 || sort[0]!.collation !== undefined) run.spend(sizeOf(document));
        return isLate(sortKeyOf(document, fields));
      }),
    commit: () => undefined,
  };
}

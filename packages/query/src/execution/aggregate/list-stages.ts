/** Runs the stages of a sub-pipeline on a short list of decoded documents, without a pause. */
import { type AnyDocument, documentOf } from "@kvs/codec/internal";
import { type Evaluation } from "../../language/expression/evaluation.ts";
import { sizeOf } from "../../language/sort/external-sorter.ts";
import { compareSortKeys, sortKeyOf } from "../../language/sort/sort-key.ts";
import { type SortSpec, isByScore } from "../../language/sort/sort-spec.ts";
import { countName } from "./group.ts";
import { type DecodedStage } from "./passing-on.ts";
import { type StageCall } from "./stage.ts";
import { countOf } from "./stream-stages.ts";

/** A sort takes about one step of an expression for so many bytes of a key. */
const KEY_BYTES_PER_STEP = 4;

/**
 * What a compiled stage does to the list of all its input documents. `undefined` if it can only run
 * on a stream.
 */
export function listStageOf(call: StageCall): DecodedStage | undefined {
  const { name } = call;
  if (name === "$skip" || name === "$limit") {
    const count = countOf(call);
    return {
      paths: [],
      apply: (all) => (name === "$skip" ? all.slice(count) : all.slice(0, count)),
    };
  }
  if (name === "$count") {
    const field = countName(call);
    const apply: DecodedStage["apply"] = ({ length }) =>
      length === 0 ? [] : [documentOf([[field, length]])];
    return { paths: [], keptPaths: [], apply };
  }
  if (name !== "$sort") return call.decoded;
  const sort = call.order(call.operand);
  if (sort.some(isByScore)) return undefined;
  return {
    paths: sort.map(({ path }) => path.names),
    apply: (all, run) => sortedList(all, sort, run, (document) => document),
  };
}

/** Returns the items in the order of their documents. Equal ones keep their order. */
export function sortedList<T>(
  items: readonly T[],
  sort: SortSpec,
  run: Evaluation,
  documentIn: (item: T) => AnyDocument,
): readonly T[] {
  if (sort.length === 0) return items;
  const keyed = items.map((item) => {
    const key = sortKeyOf(documentIn(item), sort);
    run.spend(sizeOf(key) / KEY_BYTES_PER_STEP);
    return { item, key };
  });
  return keyed.toSorted((a, b) => compareSortKeys(a.key, b.key, sort)).map(({ item }) => item);
}

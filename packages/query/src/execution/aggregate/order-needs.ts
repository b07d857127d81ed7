/** Works out whether the results of a pipeline depend on the order of its input. */
import { type DocumentValue, entriesIn } from "@kvs/codec/internal";
import { effectOf } from "./stage-effects.ts";
import { type GivenStage, givenStages } from "./stage.ts";

/**
 * Accumulators whose results are equal for any order of their inputs. As in MongoDB, it is not
 * defined which of `1` and `1.0` stands for both, or how a sum that exceeds its precision is rounded.
 */
const COMMUTATIVE: ReadonlySet<string> = new Set(
  "$sum $avg $count $min $max $minN $maxN".split(" "),
);

/**
 * Whether these stages give equal results for any order of their input, apart from the order of
 * groups, which is not defined.
 *
 * @param stages They have been compiled, so their operands are valid.
 */
export function ignoresOrder(stages: readonly GivenStage[]): boolean {
  // A stage that handles each document by itself leaves the answer to the next stage.
  const deciding = stages.find((stage) => stage.name !== "$match" && effectOf(stage) === undefined);
  if (deciding === undefined) return false;
  const { name, operand, at } = deciding;
  const members = entriesIn(operand);
  if (name === "$group")
    return members.every(([field, given]) => field === "_id" || isCommutative(given));
  if (name === "$bucket") {
    const output = entriesIn(new Map(members).get("output") ?? {});
    return output.every(([, given]) => isCommutative(given));
  }
  if (name === "$facet")
    return members.every(([, pipeline]) => ignoresOrder(givenStages(pipeline, at, 40_171)));
  return name === "$count" || name === "$sortByCount";
}

function isCommutative(accumulator: DocumentValue): boolean {
  return COMMUTATIVE.has(entriesIn(accumulator)[0]![0]);
}

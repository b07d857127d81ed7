/** Reads fields of a document where it lies in its page, which spares its copy, its key and an evaluation. */
import { decodeExactAt, encodeUtf8 } from "@kvs/codec";
import { type Evaluator, type Value } from "../../language/expression/evaluation.ts";
import { type Compiler } from "../../language/expression/operator.ts";
import { MISSING, offsetOfPath } from "../../plans/byte-filter.ts";

/** Each path walks through the document once, within one turn for a whole batch. */
const PATHS_MAX = 8;

/** Gives the values of some expressions, or `undefined` if the document has to be decoded. The list is used again. */
export type PageValues = (bytes: Uint8Array, from: number) => readonly Value[] | undefined;

/** `undefined` unless each expression is the path of a field, or a constant that takes no time to weigh. */
export function compilePageValues(
  expressions: readonly Evaluator[],
  compiler: Compiler,
): PageValues | undefined {
  if (expressions.length > PATHS_MAX) return undefined;
  const values: Value[] = [];
  const paths: { readonly place: number; readonly names: readonly Uint8Array[] }[] = [];
  for (const [place, expression] of expressions.entries()) {
    const names = compiler.pathOf(expression);
    const value = compiler.constantOf(expression)?.value;
    values.push(value);
    // A text `_id` is in the key of the row.
    if (names !== undefined && names[0] !== "_id")
      paths.push({ place, names: names.map((name) => encodeUtf8(name)) });
    else if (value !== null && typeof value !== "number") return undefined;
  }
  return (bytes, from) => {
    for (const { place, names } of paths) {
      const at = offsetOfPath(bytes, from, names);
      if (at < MISSING) return undefined;
      values[place] = at === MISSING ? undefined : decodeExactAt(bytes, at);
    }
    return values;
  };
}

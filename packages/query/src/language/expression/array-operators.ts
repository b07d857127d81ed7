/** Operators on arrays, also as sets. */
import { type DocumentValue, entriesOf, isDocument, memberOf } from "@kvs/codec/internal";
import { exactInt, exactLong, isNumber } from "./arithmetic.ts";
import {
  type Evaluation,
  type Evaluator,
  type Value,
  isArray,
  isNullish,
  isTruthy,
} from "./evaluation.ts";
import {
  type Call,
  type Operator,
  type Operators,
  binary,
  unary,
  unaryOnShape,
  unaryOrNull,
  variadic,
} from "./operator.ts";

type List = readonly DocumentValue[];

export const ARRAY_OPERATORS: Operators = {
  $isArray: unaryOnShape((value) => isArray(value)),
  $size: unaryOnShape((value, call) => call.array(value, 17_124).length),
  $first: unaryOrNull((value, call) => call.array(value, 28_689)[0]),
  $last: unaryOrNull((value, call) => call.array(value, 28_689).at(-1)),
  $arrayElemAt: binary((array, index, call) =>
    isNullish(array) || isNullish(index)
      ? null
      : call.array(array, 28_689).at(call.int(index, [28_690, 28_691])),
  ),
  $concatArrays: (call) => joining(call, 28_664, (elements) => elements),
  $reverseArray: unaryOrNull((value, call, run) =>
    copied(call.array(value, 34_435), run).toReversed(),
  ),
  $slice: variadic(2, 3, slice),
  $range: variadic(2, 3, range),
  $in: binary(
    (value, array, call, run) => indexOf(call.array(array, 40_081), value, call, run) >= 0,
  ),
  $indexOfArray: variadic(2, 4, indexOfArray),
  $zip: zip,
  $sortArray: sortArray,
  $top: sortedEnd((array) => array[0] ?? null),
  $bottom: sortedEnd((array) => array.at(-1) ?? null),
  $topN: sortedEnd((array, count) => array.slice(0, count)),
  $bottomN: sortedEnd((array, count) => array.slice(Math.max(0, array.length - count))),
  $firstN: some((array, count) => array.slice(0, count)),
  $lastN: some((array, count) => array.slice(-count)),
  $minN: some((array, count, call, run) =>
    sorted(
      array.filter((each) => each !== null),
      call,
      run,
    ).slice(0, count),
  ),
  $maxN: some((array, count, call, run) =>
    sorted(
      array.filter((each) => each !== null),
      call,
      run,
    )
      .slice(-count)
      .toReversed(),
  ),
  $allElementsTrue: unary((value, call, run) =>
    read(call.array(value, 17_040), run).every(isTruthy),
  ),
  $anyElementTrue: unary((value, call, run) => read(call.array(value, 17_041), run).some(isTruthy)),
  $setUnion: (call) => joining(call, 17_043, (elements, run) => setOf(elements, call, run)),
  $setIntersection: intersection,
  $setDifference: binary(difference),
  $setEquals: areEqualSets,
  $setIsSubset: binary((left, right, call, run) => {
    const [part, whole] = [call.array(left, 17_046), setOf(call.array(right, 17_042), call, run)];
    return part.every((element) => positionIn(whole, element, call, run) >= 0);
  }),
};

function copied(array: List, run: Evaluation): List {
  run.spendOnElements(array.length);
  return array;
}

function partOf(array: List, start: number, end: number, run: Evaluation): List {
  run.spendOnElements(Math.max(0, Math.min(end, array.length) - start));
  return array.slice(start, end);
}

function read(array: List, run: Evaluation): List {
  run.spend(array.length);
  return array;
}

/** Puts the elements of all arguments into one array; the first argument that is `null` ends that. */
function joining(
  call: Call,
  mongoCode: number,
  finish: (elements: List, run: Evaluation) => Value,
): Evaluator {
  const list = call.list();
  return (run) => {
    const arrays: List[] = [];
    for (const argument of list) {
      const value = argument(run);
      if (isNullish(value)) return null;
      arrays.push(copied(call.array(value, mongoCode), run));
    }
    return finish(([] as DocumentValue[]).concat(...arrays), run);
  };
}

function slice(values: readonly Value[], call: Call, run: Evaluation): Value {
  if (isNullish(values[0]) || isNullish(values[1])) return null;
  const [array, first] = [call.array(values[0], 28_724), call.int(values[1], [28_725, 28_726])];
  if (values.length === 2)
    return first < 0
      ? partOf(array, Math.max(0, array.length + first), Infinity, run)
      : partOf(array, 0, first, run);
  if (isNullish(values[2])) return null;
  const count = call.int(values[2], [28_727, 28_728]);
  if (count <= 0) throw call.needs("a positive number of elements", count, 28_729);
  const start = first < 0 ? Math.max(0, array.length + first) : first;
  return partOf(array, start, start + count, run);
}

function range(values: readonly Value[], call: Call, run: Evaluation): Value {
  const [start, end] = [
    call.int(values[0], [34_443, 34_444]),
    call.int(values[1], [34_445, 34_446]),
  ];
  const step = values.length === 3 ? call.int(values[2], [34_447, 34_448]) : 1;
  if (step === 0) throw call.needs("a step other than zero", step, 34_449);
  const length = Math.max(0, Math.ceil((end - start) / step));
  run.spend(length);
  const numbers: number[] = [];
  for (let index = 0; index < length; index++) numbers.push(start + index * step);
  return numbers;
}

function indexOf(array: List, value: Value, call: Call, run: Evaluation): number {
  return array.findIndex((element) => {
    run.spend(1);
    return call.compiler.compare(element, value, run) === 0;
  });
}

function indexOfArray(values: readonly Value[], call: Call, run: Evaluation): Value {
  if (isNullish(values[0])) return null;
  const array = call.array(values[0], 40_090);
  const start = values.length > 2 ? call.index(values[2], [9_711_600, 9_711_600, 9_711_601]) : 0;
  const end =
    values.length > 3 ? call.index(values[3], [9_711_600, 9_711_600, 9_711_601]) : array.length;
  const found = indexOf(partOf(array, start, end, run), values[1], call, run);
  return found < 0 ? -1 : start + found;
}

function zip(call: Call): Evaluator {
  const members = call.members(["inputs"], ["useLongestLength", "defaults"]);
  const listed = (name: string): Evaluator[] => {
    const written = members.has(name) ? members.get(name) : [];
    if (!isArray(written))
      throw call.malformed(
        `"${name}" must be an array literal, such as ["$a", "$b"]`,
        name === "inputs" ? 34_461 : 34_462,
      );
    return written.map((argument, position) => call.compile(argument, `${name}[${position}]`));
  };
  const [inputs, defaults] = [listed("inputs"), listed("defaults")];
  const isLongest = members.has("useLongestLength") ? members.get("useLongestLength") : false;
  if (typeof isLongest !== "boolean")
    throw call.malformed('"useLongestLength" must be true or false', 34_463);
  if (inputs.length === 0) throw call.malformed('"inputs" must not be empty', 34_465);
  if (defaults.length > 0 && (!isLongest || defaults.length !== inputs.length)) {
    throw call.malformed(
      '"defaults" must have one value for each input, and requires useLongestLength: true',
      isLongest ? 34_467 : 34_466,
    );
  }
  return (run) => {
    const arrays: List[] = [];
    for (const input of inputs) {
      const value = input(run);
      if (isNullish(value)) return null;
      arrays.push(call.array(value, 34_468));
    }
    const lengths = arrays.map((array) => array.length);
    const [shortest, longest] = [Math.min(...lengths), Math.max(...lengths)];
    const fillers = shortest === longest ? [] : defaults.map((filler) => filler(run));
    const length = isLongest ? longest : shortest;
    run.spend(length * (2 + arrays.length));
    return Array.from({ length }, (_, row) =>
      arrays.map((array, column) => (row < array.length ? array[row]! : (fillers[column] ?? null))),
    );
  };
}

/** `$firstN` and its kin. */
function some(take: (array: List, count: number, call: Call, run: Evaluation) => List): Operator {
  return (call) => {
    const { input, n } = call.named(["input", "n"]);
    return (run) => {
      const given = n(run);
      const count = exactLong(given) ?? 0n;
      if (count < 1n)
        throw call.needs(
          'a positive integer for "n"',
          given,
          exactLong(given) === undefined ? 5_787_902 : 5_787_908,
        );
      return take(copied(call.array(input(run), 5_788_200), run), Number(count), call, run);
    };
  };
}

function sortArray(call: Call): Evaluator {
  return sorting(call, call.members(["input", "sortBy"]), 2_942_504);
}

/** `$top` and its kin. */
function sortedEnd(take: (array: List, count: number) => Value): Operator {
  return (call) => {
    const members = call.members(["input", "sortBy", ...(call.name.endsWith("N") ? ["n"] : [])]);
    const [input, n] = [
      sorting(call, members, 721_213),
      call.compile(members.has("n") ? members.get("n")! : 1, "n"),
    ];
    return (run) => {
      const [array, count] = [input(run), n(run)];
      if (array === null || isNullish(count)) return null;
      return take(array, call.index(count, [721_210, 721_210, 721_212]));
    };
  };
}

/** The `input` in the order of `sortBy`. */
function sorting(
  call: Call,
  members: ReadonlyMap<string, DocumentValue>,
  mongoCode: number,
): (run: Evaluation) => List | null {
  const input = call.compile(members.get("input")!, "input");
  const keys = sortKeys(members.get("sortBy")!, call);
  return (run) => {
    const value = input(run);
    if (isNullish(value)) return null;
    return call.array(value, mongoCode).toSorted((left, right) => {
      for (const { names, direction } of keys) {
        run.spend(1 + names.length);
        const order = call.compiler.compare(sortValue(left, names), sortValue(right, names), run);
        if (order !== 0) return order * direction;
      }
      return 0;
    });
  };
}

function sortKeys(
  sortBy: DocumentValue,
  call: Call,
): { names: readonly string[]; direction: number }[] {
  const entries = isDocument(sortBy) ? entriesOf(sortBy) : [[undefined, sortBy] as const];
  const keys = entries.map(([path, value]) => ({
    names: path?.split(".") ?? [],
    direction: exactInt(value) ?? 0,
  }));
  if (
    keys.length === 0 ||
    keys.some(({ names, direction }) => Math.abs(direction) !== 1 || names.includes(""))
  ) {
    const ofPlain = isNumber(sortBy) ? 2_942_506 : 2_942_507;
    throw call.malformed(
      '"sortBy" must be 1, -1, or an object that maps field paths to 1 or -1',
      isDocument(sortBy) ? 2_942_505 : ofPlain,
    );
  }
  return keys;
}

/** Unlike a sort of documents, this one takes an array on the path as a whole, and a name on it for an index. */
function sortValue(element: DocumentValue, names: readonly string[]): DocumentValue {
  let value: Value = element;
  for (const name of names) {
    if (isArray(value))
      value = value === element || !/^\d+$/.test(name) ? undefined : value[Number(name)];
    else value = value !== undefined && isDocument(value) ? memberOf(value, name) : undefined;
  }
  return value ?? null;
}

function sorted(array: List, call: Call, run: Evaluation): List {
  return array.toSorted((left, right) => {
    run.spend(1);
    return call.compiler.compare(left, right, run);
  });
}

/** The elements in order; of equal ones, the first. */
function setOf(array: List, call: Call, run: Evaluation): List {
  return sorted(array, call, run).filter(
    (element, at, all) => at === 0 || call.compiler.compare(all[at - 1], element, run) !== 0,
  );
}

/** The position of a value in a result of `setOf`, or -1. */
function positionIn(set: List, value: DocumentValue, call: Call, run: Evaluation): number {
  let [low, high] = [0, set.length];
  run.spend(1 + Math.log2(1 + high));
  while (low < high) {
    const middle = (low + high) >>> 1;
    const order = call.compiler.compare(set[middle], value, run);
    if (order === 0) return middle;
    if (order < 0) low = middle + 1;
    else high = middle;
  }
  return -1;
}

function intersection(call: Call): Evaluator {
  const list = call.list();
  return (run) => {
    let common: List | undefined;
    for (const argument of list) {
      const value = argument(run);
      if (isNullish(value)) return null;
      const set = setOf(call.array(value, 17_047), call, run);
      common = common?.filter((element) => positionIn(set, element, call, run) >= 0) ?? set;
    }
    return common ?? [];
  };
}

/** Keeps the order of the first array. */
function difference(left: Value, right: Value, call: Call, run: Evaluation): Value {
  if (isNullish(left) || isNullish(right)) return null;
  const [array, removed] = [call.array(left, 17_048), setOf(call.array(right, 17_049), call, run)];
  const [distinct, seen] = [setOf(array, call, run), new Set<number>()];
  return array.filter((element) => {
    const position = positionIn(distinct, element, call, run);
    if (seen.has(position)) return false;
    seen.add(position);
    return positionIn(removed, element, call, run) < 0;
  });
}

function areEqualSets(call: Call): Evaluator {
  const sets = call.list(2, Infinity, 17_045).map((argument) => {
    const mongoCode = call.compiler.constantOf(argument) === undefined ? 17_044 : 5_887_502;
    return (run: Evaluation) => setOf(call.array(argument(run), mongoCode), call, run);
  });
  return (run) => {
    const first = sets[0]!(run);
    return sets.slice(1).every((other) => call.compiler.compare(first, other(run), run) === 0);
  };
}

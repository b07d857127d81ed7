import { type DocumentObject, type DocumentValue } from "@kvs/codec";
import { AssertionFailure, unreachable } from "@kvs/env";
import {
  type DocumentQuestion,
  type LeafArrays,
  type ValueQuestion,
  compilePath,
  indexOfName,
  parsePath,
} from "../document-path.ts";
import { compileComparison } from "./comparison.ts";
import { type FilterNode, type ValueTest } from "./filter-node.ts";
import { Membership } from "./membership.ts";
import { typeNameOf } from "./type-names.ts";
import { isArray, isObject, type MutableObject } from "./value-kind.ts";

/**
 * Compiles a filter into a function from a document to whether it satisfies the filter. It closes
 * over what it needs; no code is made from text.
 *
 * The function keeps no state, never changes a document, and throws on one that `encodeDocument` would
 * take in one case: `QUERY_TEXT_TOO_LONG`, a text that is too long for a regular expression. Members named `__proto__` or `constructor` are data: only own members are read.
 *
 * Cost: about 0.1 µs per document for two conditions on top-level fields.
 */
export function compileFilter(node: FilterNode): DocumentQuestion {
  const { matches, lists } = compileUnindexed(node);
  for (const list of lists) list.index();
  return matches;
}

/** A compiled filter that answers once each of its lists is indexed. */
export interface UnindexedFilter {
  readonly matches: DocumentQuestion;
  /** Those of `$in` and `$nin`, and a list of one for each other regular expression. */
  readonly lists: Membership[];
}

/** As `compileFilter`, and leaves the indexing of lists to the caller, who may take several turns for it. */
export function compileUnindexed(node: FilterNode): UnindexedFilter {
  const lists: Membership[] = [];
  return { matches: compileNode(node, lists), lists };
}

function compileNode(node: FilterNode, lists: Membership[]): DocumentQuestion {
  switch (node.type) {
    case "and":
      return every(node.filters.map((filter) => compileNode(filter, lists)));
    case "or":
      return some(node.filters.map((filter) => compileNode(filter, lists)));
    case "nor":
      return not(some(node.filters.map((filter) => compileNode(filter, lists))));
    case "not":
      return not(compileNode(node.filter, lists));
    case "field":
      return compilePath(
        parsePath(node.path),
        compileTest(node.test, lists),
        leafArraysOf(node.test),
      );
    case "element":
      throw new AssertionFailure("a test of elements stands within an elemMatch of values");
    default:
      return unreachable(node, "kind of filter");
  }
}

export function leafArraysOf({ type }: ValueTest): LeafArrays {
  return type === "size" || type === "elemMatch" ? "whole" : "elements";
}

export function compileTest(test: ValueTest, lists: Membership[]): ValueQuestion {
  switch (test.type) {
    case "compare":
      return compileComparison(test);
    case "in": {
      const list = new Membership(test);
      lists.push(list);
      return list.has;
    }
    case "regex": {
      const list = new Membership({ type: "in", values: [], expressions: [test] });
      lists.push(list);
      return (value) => typeof value === "string" && list.expressions[0]!.test(value);
    }
    case "exists":
      return (value) => value !== undefined;
    case "type": {
      const names = new Set(test.names);
      return (value) => value !== undefined && names.has(typeNameOf(value));
    }
    case "size":
      return (value) => isArray(value) && value.length === test.size;
    case "elemMatch":
      return test.of === "values"
        ? elemMatchValues(compileElement(test.filter, lists))
        : elemMatchDocuments(compileNode(test.filter, lists));
    default:
      return unreachable(test, "kind of test");
  }
}

/** A filter on a value itself, as `$elemMatch` asks it of each element. */
function compileElement(node: FilterNode, lists: Membership[]): ValueQuestion {
  switch (node.type) {
    case "and":
      return every(node.filters.map((filter) => compileElement(filter, lists)));
    case "or":
      return some(node.filters.map((filter) => compileElement(filter, lists)));
    case "not":
      return not(compileElement(node.filter, lists));
    case "element":
      return compileTest(node.test, lists);
    case "nor":
    case "field":
      throw new AssertionFailure("an elemMatch of values asks nothing of fields");
    default:
      return unreachable(node, "kind of filter");
  }
}

function elemMatchValues(question: ValueQuestion): ValueQuestion {
  return (value) => isArray(value) && value.some((element) => question(element));
}

function elemMatchDocuments(question: DocumentQuestion): ValueQuestion {
  const isFound = (element: DocumentValue): boolean =>
    isArray(element) ? question(asDocument(element)) : isObject(element) && question(element);
  return (value) => isArray(value) && value.some((element) => isFound(element));
}

/** A view of a longer array is cheaper than a copy. It serves paths, which only read by name. */
const COPIED_ELEMENTS_MAX = 16;

/** An array within an array is a document to `$elemMatch`, its positions the names. */
export function asDocument(array: readonly DocumentValue[]): DocumentObject {
  if (array.length > COPIED_ELEMENTS_MAX) {
    return new Proxy({}, { get: (_, name) => array[indexOfName(String(name))] });
  }
  const document: MutableObject = {};
  for (const [position, element] of array.entries()) document[position] = element;
  return document;
}

type Question<T> = (subject: T) => boolean;

function not<T>(question: Question<T>): Question<T> {
  return (subject) => !question(subject);
}

/** Two conditions are the common case, and a loop over two costs twice as much. */
function every<T>(questions: readonly Question<T>[]): Question<T> {
  const [first, second] = questions;
  if (first === undefined) return () => true;
  if (second === undefined) return first;
  if (questions.length === 2) return (subject) => first(subject) && second(subject);
  return (subject) => {
    for (const question of questions) if (!question(subject)) return false;
    return true;
  };
}

function some<T>(questions: readonly Question<T>[]): Question<T> {
  const [first, second] = questions;
  if (first === undefined) return () => false;
  if (second === undefined) return first;
  if (questions.length === 2) return (subject) => first(subject) || second(subject);
  return (subject) => {
    for (const question of questions) if (question(subject)) return true;
    return false;
  };
}

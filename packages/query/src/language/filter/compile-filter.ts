import { type DocumentObject, type DocumentValue, bsonTypeOf } from "@kvs/codec/internal";
import { unreachable } from "@kvs/env/internal";
import { type Collation } from "../collation/collation.ts";
import {
  type DocumentQuestion,
  type LeafArrays,
  type ValueQuestion,
  compilePath,
  indexOfName,
  parsePath,
} from "../document-path.ts";
import {
  type ExpressionScope,
  compileExpression,
  isTruthy,
} from "../expression/compile-expression.ts";
import { queryError } from "../query-error.ts";
import { compileSchema } from "../schema/compile-schema.ts";
import { compileComparison } from "./comparison.ts";
import { type FilterNode, type ValueTest } from "./filter-node.ts";
import { compileGeo } from "./geo-test.ts";
import { compileBits, compileMod } from "./integer-tests.ts";
import { Membership, type Preparation } from "./membership.ts";
import { isArray, isObject, type MutableObject } from "./value-kind.ts";

/**
 * Compiles a filter into a function from a document to whether it satisfies the filter. It closes
 * over what it needs; no code is made from text.
 *
 * The function keeps no state and never changes a document. Members named `__proto__` or `constructor` are data: only
 * own members are read. It throws the errors of `$expr` and `$jsonSchema`, and `QUERY_TEXT_TOO_LONG` for a text that is
 * too long to search within one turn. `needsExactValues` tells whether the documents may be plain.
 *
 * Cost: about 0.1 µs per document for two conditions on top-level fields.
 */
export function compileFilter(
  node: FilterNode,
  collation?: Collation,
  scope?: ExpressionScope,
): DocumentQuestion {
  const { matches, lists } = compileUnindexed(node, collation, scope);
  for (const list of lists) list.index();
  return matches;
}

/** A compiled filter that answers once each of its lists is indexed. */
export interface UnindexedFilter {
  readonly matches: DocumentQuestion;
  /** Those of `$in` and `$nin`, a list of one for each other regular expression, and large regions. */
  readonly lists: Preparation[];
  /** The list of each `$in` and regular expression, which `compileStoredFilter` shares. */
  readonly memberships: ReadonlyMap<ValueTest, Membership>;
}

/** As `compileFilter`, and leaves the indexing of lists to the caller, who may take several turns for it. */
export function compileUnindexed(
  node: FilterNode,
  collation?: Collation,
  scope: ExpressionScope = TIMELESS,
): UnindexedFilter {
  const lists: Preparation[] = [];
  const memberships = new Map<ValueTest, Membership>();
  const matches = compileNode(node, { lists, memberships, collation, scope });
  return { matches, lists, memberships };
}

/** The scope of a filter that must always give the same answer, such as that of a partial index. */
export const TIMELESS: ExpressionScope = {
  get nowMs(): number {
    throw queryError("QUERY_UNSUPPORTED", "$$NOW is not available here; use a literal date");
  },
};

/** What all parts of one filter share. */
export interface Compilation {
  /** Takes the lists that are still to be indexed. */
  readonly lists: Preparation[];
  readonly memberships?: Map<ValueTest, Membership>;
  readonly collation: Collation | undefined;
  readonly scope: ExpressionScope;
}

/** The subject is a document, except for `element` nodes and the logic around them. */
function compileNode(node: FilterNode, within: Compilation): ValueQuestion {
  switch (node.type) {
    case "and":
      return every(node.filters.map((filter) => compileNode(filter, within)));
    case "or":
      return some(node.filters.map((filter) => compileNode(filter, within)));
    case "nor":
      return not(some(node.filters.map((filter) => compileNode(filter, within))));
    case "not":
      return not(compileNode(node.filter, within));
    case "field":
      return compilePath(
        parsePath(node.path),
        compileTest(node.test, within),
        leafArraysOf(node.test),
      ) as ValueQuestion;
    case "element":
      return compileTest(node.test, within);
    case "expr": {
      const { collation, scope } = within;
      const expression = compileExpression(node.expression, "filter.$expr", {
        collation,
        variables: node.variables,
      });
      return (document) => isTruthy(expression.evaluate(document!, scope));
    }
    case "jsonSchema": {
      const violationOf = compileSchema(node.schema, "filter.$jsonSchema");
      return (document) => violationOf(document!) === undefined;
    }
    default:
      return unreachable(node, "kind of filter");
  }
}

export function leafArraysOf({ type }: ValueTest): LeafArrays {
  return type === "size" || type === "elemMatch" ? "whole" : "elements";
}

export function compileTest(test: ValueTest, within: Compilation): ValueQuestion {
  const { lists, collation } = within;
  switch (test.type) {
    case "compare":
      return compileComparison(test, collation);
    case "in":
      return addMembership(test, new Membership(test, collation), within).has;
    case "regex": {
      const only = new Membership({ type: "in", values: [], expressions: [test] });
      const list = addMembership(test, only, within);
      return (value) =>
        typeof value === "string"
          ? list.expressions[0]!.test(value)
          : list.expressions[0]!.equals(value);
    }
    case "mod":
      return compileMod(test);
    case "bits":
      return compileBits(test);
    case "geo":
      return compileGeo(test, lists);
    case "exists":
      return (value) => value !== undefined;
    case "type": {
      const names = new Set(test.names);
      return (value) => value !== undefined && names.has(bsonTypeOf(value));
    }
    case "size":
      return (value) => isArray(value) && value.length === test.size;
    case "elemMatch":
      return test.of === "values"
        ? elemMatchValues(compileNode(test.filter, within))
        : elemMatchDocuments(compileNode(test.filter, within));
    default:
      return unreachable(test, "kind of test");
  }
}

/** Adds the list of a test to those of its filter, and returns it. */
function addMembership(test: ValueTest, list: Membership, within: Compilation): Membership {
  within.lists.push(list);
  within.memberships?.set(test, list);
  return list;
}

function elemMatchValues(question: ValueQuestion): ValueQuestion {
  return (value) => isArray(value) && value.some((element) => question(element));
}

function elemMatchDocuments(question: DocumentQuestion): ValueQuestion {
  const isFound = (element: DocumentValue): boolean =>
    isArray(element) ? question(asDocument(element)) : isObject(element) && question(element);
  return (value) => isArray(value) && value.some((element) => isFound(element));
}

/** A view of a longer array is cheaper than a copy: paths read only a few of its elements. */
const COPIED_ELEMENTS_MAX = 16;

/** An array within an array is a document to `$elemMatch`, its positions the names. */
export function asDocument(array: readonly DocumentValue[]): DocumentObject {
  if (array.length > COPIED_ELEMENTS_MAX) return viewOf(array);
  const document: MutableObject = {};
  for (const [position, element] of array.entries()) document[position] = element;
  return document;
}

function viewOf(array: readonly DocumentValue[]): DocumentObject {
  const get = (_: object, name: string | symbol): DocumentValue | undefined =>
    array[indexOfName(String(name))];
  return new Proxy(
    {},
    {
      get,
      ownKeys: () => Array.from(array.keys(), String),
      getOwnPropertyDescriptor: (target, name) => {
        const value = get(target, name);
        return value === undefined ? undefined : { value, enumerable: true, configurable: true };
      },
    },
  );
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

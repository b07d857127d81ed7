import {
  type AnyDocument,
  Decimal128,
  type DocumentValue,
  Double,
  ListedObject,
  Long,
  MaxKey,
  MinKey,
  compareStrings,
  compareValues,
  entriesOf,
  isDate,
  valueRank,
} from "@kvs/codec/internal";
import { type Collation, collate } from "../collation/collation.ts";
import { type ValueQuestion } from "../document-path.ts";
import { type ComparisonOperator, type ComparisonTest } from "./filter-node.ts";
import { isArray, isObject } from "./value-kind.ts";

/**
 * Compiles a comparison with one value.
 *
 * Only values of the same type compare, except with `MinKey` and `MaxKey`; null equals null and missing. NaN equals
 * NaN, and is neither less nor greater than anything. Numbers of all types compare exactly, texts by code point or
 * by the collation, documents member by member in their order.
 *
 * Source: MongoDB, src/mongo/db/matcher/expression_leaf.cpp, ComparisonMatchExpression.
 */
export function compileComparison(
  { operator, value }: ComparisonTest,
  collation: Collation | undefined,
): ValueQuestion {
  const wanted = unwrapped(value);
  if (wanted === null) return includesEqual(operator) ? isNullOrMissing : () => false;
  if (isNotANumber(wanted)) return includesEqual(operator) ? isNotANumber : () => false;
  if (typeof wanted === "string" && collation === undefined) return compareText(operator, wanted);
  const general = compareAny(operator, wanted, collation);
  return typeof wanted === "number" ? compareNumber(operator, wanted, general) : general;
}

/** A number as a `number` if that holds it exactly, else as a `bigint` or a decimal. Other values as they are. */
export function unwrapped(value: DocumentValue): DocumentValue {
  const inner = value instanceof Double || value instanceof Long ? value.value : value;
  return typeof inner === "bigint" && BigInt(Number(inner)) === inner ? Number(inner) : inner;
}

/** Whether `operator` is also true of equal values. */
function includesEqual(operator: ComparisonOperator): boolean {
  return operator === "$eq" || operator === "$gte" || operator === "$lte";
}

function isNullOrMissing(value: DocumentValue | undefined): boolean {
  return value === null || value === undefined;
}

function isNotANumber(value: DocumentValue | undefined): boolean {
  if (value instanceof Decimal128) return value.toParts().kind === "nan";
  return Number.isNaN(value instanceof Double ? value.value : value);
}

/** JavaScript compares NaN with nothing. @param general Compares the values that are no `number`. */
function compareNumber(
  operator: ComparisonOperator,
  wanted: number,
  general: ValueQuestion,
): ValueQuestion {
  switch (operator) {
    case "$eq":
      return (value) => (typeof value === "number" ? value === wanted : general(value));
    case "$gt":
      return (value) => (typeof value === "number" ? value > wanted : general(value));
    case "$gte":
      return (value) => (typeof value === "number" ? value >= wanted : general(value));
    case "$lt":
      return (value) => (typeof value === "number" ? value < wanted : general(value));
    case "$lte":
      return (value) => (typeof value === "number" ? value <= wanted : general(value));
    default:
      return operator satisfies never;
  }
}

function compareText(operator: ComparisonOperator, wanted: string): ValueQuestion {
  if (operator === "$eq") return (value) => value === wanted;
  const isWanted = orderQuestion(operator);
  return (value) => typeof value === "string" && isWanted(compareStrings(value, wanted));
}

function compareAny(
  operator: ComparisonOperator,
  wanted: DocumentValue,
  collation: Collation | undefined,
): ValueQuestion {
  const isWanted = orderQuestion(operator);
  if (typeof wanted === "boolean") {
    return (value) => typeof value === "boolean" && isWanted(Number(value) - Number(wanted));
  }
  if (isDate(wanted)) {
    const ms = wanted.getTime();
    return (value) => isDate(value) && isWanted(value.getTime() - ms);
  }
  const rank = valueRank(wanted);
  if (wanted instanceof MinKey || wanted instanceof MaxKey)
    return (value) => isWanted(valueRank(value) - rank);
  let operand: DocumentValue | undefined; // made on first use: parsing a large one has filled this turn
  return (value) =>
    valueRank(value) === rank &&
    !isNotANumber(value) &&
    isWanted(compareWithOperand(value!, (operand ??= operandOf(wanted, collation)), collation));
}

/** A value as `compareWithOperand` takes it. */
export function operandOf(value: DocumentValue, collation: Collation | undefined): DocumentValue {
  return listed(collate(value, collation));
}

/** An operand with the members of its objects listed once. Otherwise each comparison lists them, however small the document. */
function listed(value: DocumentValue): DocumentValue {
  if (isArray(value)) return value.map(listed);
  if (!isObject(value)) return value;
  const entries = entriesOf(value);
  return new ListedObject({
    names: entries.map(([name]) => name),
    values: entries.map(([, member]) => listed(member)),
  });
}

/** As `compareValues` of the collated value. It collates no more texts than the operand has, however large the value. */
export function compareWithOperand(
  value: DocumentValue,
  operand: DocumentValue,
  collation: Collation | undefined,
): number {
  if (collation === undefined) return compareValues(value, operand);
  if (typeof value === "string" && typeof operand === "string")
    return compareStrings(collation.key(value), operand);
  if (isArray(value) && isArray(operand)) {
    for (let at = 0; at < Math.min(value.length, operand.length); at++) {
      const order = compareWithOperand(value[at]!, operand[at]!, collation);
      if (order !== 0) return order;
    }
    return value.length - operand.length;
  }
  return isObject(value) && isObject(operand)
    ? compareMembers(value, operand, collation)
    : compareValues(value, operand);
}

function compareMembers(value: AnyDocument, operand: AnyDocument, collation: Collation): number {
  const { names, values } = ListedObject.listsOf(operand)!;
  const entries = entriesOf(value);
  for (const [at, [name, member]] of entries.slice(0, names.length).entries()) {
    const order =
      valueRank(member) - valueRank(values[at]) ||
      compareStrings(name, names[at]!) ||
      compareWithOperand(member, values[at]!, collation);
    if (order !== 0) return order;
  }
  return entries.length - names.length;
}

function orderQuestion(operator: ComparisonOperator): (order: number) => boolean {
  switch (operator) {
    case "$eq":
      return (order) => order === 0;
    case "$gt":
      return (order) => order > 0;
    case "$gte":
      return (order) => order >= 0;
    case "$lt":
      return (order) => order < 0;
    case "$lte":
      return (order) => order <= 0;
    default:
      return operator satisfies never;
  }
}

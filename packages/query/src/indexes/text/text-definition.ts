/** The part of an index's definition that makes it a text index, in the form that MongoDB lists. */
import {
  type DocumentObject,
  type DocumentValue,
  documentOf,
  entriesOf,
  isDocument,
} from "@kvs/codec/internal";
import { type IndexDefinition } from "@kvs/protocol";
import { parsePath } from "../../language/document-path.ts";
import { isNumber, toDouble } from "../../language/expression/arithmetic.ts";
import { badDefinition } from "../index-error.ts";
import { INDEX_FIELDS_MAX } from "../index-rows.ts";
import { showValue } from "../../language/show-value.ts";
import { LANGUAGE_NAMES, languageNamed } from "./languages.ts";
import { parseCollation } from "../../language/collation/collation.ts";

/** The path that stands for every text of a document. */
export const WILDCARD = "$**";

/** As in MongoDB. */
const WEIGHT_MAX = 99_999;
/** Each is looked up in each document that is written. */
const PATHS_MAX = 1000;

/**
 * In the key, `_fts` and `_ftsx` take the place of the text fields, which `weights` names. That form is taken, too.
 *
 * @throws {KvsError} `INDEX_BAD_DEFINITION`.
 */
export function checkTextDefinition(
  key: IndexDefinition["key"],
  given: DocumentObject,
): IndexDefinition {
  const texts = key.filter(([, order]) => order === "text").map(([path]) => path);
  const first = key.findIndex(([, order]) => order === "text");
  const isListed = texts[0] === "_fts" && texts.length === 1 && key[first + 1]?.[0] === "_ftsx";
  const [before, behind] = [key.slice(0, first), key.slice(first + (isListed ? 2 : texts.length))];
  checkBesideTexts([...before, ...behind], given);
  const definition: IndexDefinition = {
    key: [...before, ["_fts", "text"], ["_ftsx", 1], ...behind],
    weights: checkWeights(isListed ? [] : texts, given["weights"] ?? {}),
    ...checkLanguages(given),
  };
  // The stored form has two fields for the texts, and is checked again when the index is changed.
  if (definition.key.length <= INDEX_FIELDS_MAX) return definition;
  throw badDefinition(
    `a text index can have at most ${INDEX_FIELDS_MAX - 2} fields besides its text fields`,
  );
}

/** As in MongoDB, another index ignores the options about languages. */
export function refuseWeights(given: DocumentObject): void {
  if (given["weights"] !== undefined)
    throw badDefinition('"weights" is only valid for a text index');
}

function checkBesideTexts(fields: IndexDefinition["key"], given: DocumentObject): void {
  for (const [path, order] of fields) {
    if (order === "text") throw badDefinition("the text fields of an index must be adjacent");
    if (order === "hashed") throw badDefinition("a text index cannot have a hashed field");
    if (path === "_fts" || path === "_ftsx")
      throw badDefinition(`the field name ${path} is reserved in a text index`);
  }
  if (parseCollation(given["collation"]) !== undefined)
    throw badDefinition("a text index does not support a collation");
  if (given["expireAfterSeconds"] !== undefined)
    throw badDefinition('a text index does not support "expireAfterSeconds"');
}

function checkWeights(paths: readonly string[], given: DocumentValue): Record<string, number> {
  if (!isDocument(given))
    throw badDefinition(`"weights" must be an object, but got ${showValue(given)}`);
  const weights = new Map(paths.map((path) => [path, 1]));
  for (const [path, value] of entriesOf(given)) {
    const weight = isNumber(value) ? Math.trunc(toDouble(value)) : 0;
    if (!(weight >= 1 && weight <= WEIGHT_MAX))
      throw badDefinition(
        `the weight of ${showValue(path)} must be a number from 1 to ${WEIGHT_MAX}, but got ${showValue(value)}`,
      );
    weights.set(path, weight);
  }
  if (weights.size === 0 || weights.size > PATHS_MAX)
    throw badDefinition(
      `a text index must have 1 to ${PATHS_MAX} text fields, but got ${weights.size}`,
    );
  for (const path of weights.keys()) {
    const { names } = parsePath(path, "the index");
    if (path !== WILDCARD && (path === "_fts" || names.some((name) => name.startsWith("$"))))
      throw badDefinition(`${showValue(path)} is not a valid field for a text index`);
  }
  const sorted = [...weights].toSorted(([left], [right]) => (left < right ? -1 : 1));
  return documentOf(sorted) as Record<string, number>;
}

function checkLanguages(given: DocumentObject): Omit<IndexDefinition, "key"> {
  const { default_language: language = "english", language_override: member = "language" } = given;
  if (typeof language !== "string" || languageNamed(language) === undefined)
    throw badDefinition(
      `the language ${showValue(language)} is not supported; the supported languages are ${LANGUAGE_NAMES}`,
    );
  if (typeof member !== "string" || !/^[^$.][^.]*$/.test(member))
    throw badDefinition(
      `"language_override" must be the name of a top-level field, but got ${showValue(member)}`,
    );
  return { default_language: language, language_override: member };
}

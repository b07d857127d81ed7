/**
 * A search index of Atlas may have fields of the types `knnVector` and `vector`. KVS keeps these in a second index, its vector part.
 *
 *   {mappings: {fields: {v: {type: "knnVector", dimensions: 3, similarity: "cosine"}}}}      NAME, as Atlas has it
 *
 *   {mappings: {fields: {v: []}}}                                                            NAME, a search index
 *   {fields: [{type: "vector", path: "v", numDimensions: 3, similarity: "cosine"}]}          NAME:knnVector, a vector index
 *
 * Both are definitions that every release with vector indexes can compile. The empty list keeps the field out of a dynamic mapping.
 */
import { type DocumentValue, documentOf, entriesIn, isDocument } from "@kvs/codec/internal";
import { quote } from "@kvs/env/internal";
import { vectorPartNames } from "@kvs/protocol/internal";
import { memberOf } from "../hello.ts";
import { mongoError } from "./errors.ts";

export interface VectorPart {
  readonly name: string;
  readonly definition: DocumentValue;
}

export interface SplitDefinition {
  /** That of the search index. */
  readonly definition: DocumentValue;
  readonly part: VectorPart | undefined;
}

const OF_KNN_VECTOR: readonly string[] = ["type", "dimensions", "similarity"];

/** Takes the vector fields out of a definition. The database checks both results. @throws {KvsError} for a wrong `knnVector`. */
export function splitDefinition(name: string, given: DocumentValue): SplitDefinition {
  const partNames = vectorPartNames(name);
  const partNameOf = (type: DocumentValue): string | undefined =>
    partNames.get(memberOf(type, "type") as string);
  const fields: DocumentValue[] = [];
  const used = new Set<string>();
  const definition = mapFields(given, (types, path) => {
    const vectors = types.filter((type) => partNameOf(type) !== undefined);
    for (const vector of vectors) {
      used.add(partNameOf(vector)!);
      fields.push(vectorFieldOf(vector, path));
    }
    return vectors.length === 0 ? undefined : types.filter((type) => !vectors.includes(type));
  });
  const [partName, other] = used;
  if (other !== undefined) {
    const message =
      'KVS does not support the types "knnVector" and "vector" in one search index; ' +
      'use the type "vector" for all vector fields';
    throw mongoError("BadValue", message);
  }
  if (partName === undefined) return { definition: given, part: undefined };
  return { definition, part: { name: partName, definition: { fields } } };
}

/** Reverses `splitDefinition`. */
export function joinDefinition(name: string, { definition, part }: SplitDefinition): DocumentValue {
  if (part === undefined) return definition;
  const isKnn = part.name === vectorPartNames(name).get("knnVector");
  const fields = [memberOf(part.definition, "fields") ?? []].flat();
  return mapFields(definition, (types, path) => {
    const field = fields.find((each) => memberOf(each, "path") === path);
    if (field === undefined) return undefined;
    const vector = isKnn
      ? {
          type: "knnVector",
          dimensions: memberOf(field, "numDimensions")!,
          similarity: memberOf(field, "similarity")!,
        }
      : documentOf(entriesIn(field).filter(([option]) => option !== "path"));
    return types.length === 0 ? vector : [...types, vector];
  });
}

function vectorFieldOf(type: DocumentValue, path: string): DocumentValue {
  const options = entriesIn(type);
  if (memberOf(type, "type") === "vector")
    return documentOf([...options.filter(([name]) => name !== "path"), ["path", path]]);
  const [numDimensions, similarity] = [memberOf(type, "dimensions"), memberOf(type, "similarity")];
  const isComplete = numDimensions !== undefined && similarity !== undefined;
  if (isComplete && options.every(([name]) => OF_KNN_VECTOR.includes(name)))
    return { type: "vector", path, numDimensions, similarity };
  const message = `the knnVector field ${quote(path)} must have "dimensions" and "similarity", and no other options`;
  throw mongoError("BadValue", message);
}

/** Gives what replaces the types of the field at a path; `undefined` to keep them. */
type FieldChange = (types: readonly DocumentValue[], path: string) => DocumentValue | undefined;

/** Visits every field of a definition, also within fields of the type `document`. What is malformed stays as it is. */
function mapFields(definition: DocumentValue, change: FieldChange): DocumentValue {
  const inDocument = (holder: DocumentValue, prefix: string): DocumentValue =>
    mapMember(holder, "fields", (fields) =>
      documentOf(entriesIn(fields).map(([name, field]) => [name, inField(field, prefix + name)])),
    );
  const inField = (field: DocumentValue, path: string): DocumentValue => {
    const types = [field]
      .flat()
      .map((type) => (memberOf(type, "type") === "document" ? inDocument(type, `${path}.`) : type));
    return change(types, path) ?? (Array.isArray(field) ? types : types[0]!);
  };
  return mapMember(definition, "mappings", (mappings) => inDocument(mappings, ""));
}

/** Changes a member of a document, if that member is a document too. */
function mapMember(
  holder: DocumentValue,
  name: string,
  change: (member: DocumentValue) => DocumentValue,
): DocumentValue {
  return documentOf(
    entriesIn(holder).map(([each, member]) => [
      each,
      each === name && isDocument(member) ? change(member) : member,
    ]),
  );
}

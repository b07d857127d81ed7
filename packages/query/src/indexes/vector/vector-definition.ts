/** The definition of a vector index. A short form is stored as the definition of Atlas Vector Search that it stands for. */
import { type DocumentObject, type DocumentValue } from "@kvs/codec";
import { type IndexDefinition } from "@kvs/protocol";
import { parseCollation } from "../../language/collation/collation.ts";
import { type DocumentPath, parsePath } from "../../language/document-path.ts";
import { showValue } from "../../language/show-value.ts";
import { badDefinition } from "../index-error.ts";
import { INDEX_FIELDS_MAX } from "../index-rows.ts";
import { Options, type Refusal } from "../search/options.ts";

const SIMILARITIES = ["cosine", "dotProduct", "euclidean"] as const;

/** A member of the documents that holds a vector. */
export interface VectorField {
  /** Its place among the vector fields of the definition. The keys of its rows have it. */
  readonly number: number;
  readonly path: DocumentPath;
  readonly dimensions: number;
  readonly similarity: (typeof SIMILARITIES)[number];
}

export interface VectorFields {
  readonly vectors: readonly VectorField[];
  /** The paths whose values are stored beside each vector. */
  readonly filters: readonly DocumentPath[];
}

/** As in Atlas. */
const DIMENSIONS_MAX = 8192;
export const RECALL_DEFAULT = 0.95;
const RECALL_MIN = 0.5;

const refuse: Refusal = (at, problem) =>
  badDefinition(at === "" ? problem : `at ${at}: ${problem}`);

/** @throws {KvsError} `INDEX_BAD_DEFINITION`. */
export function checkVectorDefinition(
  key: IndexDefinition["key"],
  given: DocumentObject,
): IndexDefinition {
  for (const name of ["unique", "sparse", "expireAfterSeconds"])
    if ((given[name] ?? false) !== false)
      throw badDefinition(`a vector index does not support "${name}"`);
  if (parseCollation(given["collation"]) !== undefined)
    throw badDefinition("a vector index does not support a collation");
  const other = key.find(([, order]) => order !== "vector" && order !== 1);
  if (other !== undefined)
    throw badDefinition(
      `the field ${showValue(other[0])} of a vector index must be "vector", or 1 for a filter field, but got ` +
        showValue(other[1]),
    );
  const present = Object.entries(given).filter(([, value]) => value !== undefined);
  const options = new Options(Object.fromEntries(present), "", refuse);
  const definition = options.value("definition") ?? definitionOfShortForm(key, options);
  requireAgreement(key, options, compileFields(definition));
  const recall = options.number("recall", RECALL_MIN, 1) ?? RECALL_DEFAULT;
  return { key, definition: definition as object, recall };
}

export function refuseVectorOptions(given: DocumentObject): void {
  for (const name of ["dimensions", "similarity", "recall"])
    if (given[name] !== undefined)
      throw badDefinition(
        `"${name}" is only valid for a vector index, such as {embedding: "vector"}`,
      );
}

/** @throws {KvsError} `INDEX_BAD_DEFINITION`. */
export function compileFields(definition: DocumentValue): VectorFields {
  const options = new Options(definition, "definition", refuse);
  options.only(["fields", "numPartitions"], ["nestedRoot", "storedSource"]);
  options.integer("numPartitions", 1, 4);
  const fields = options.objects("fields");
  if (fields.length > INDEX_FIELDS_MAX)
    throw options.error(
      "fields",
      `a vector index can have at most ${INDEX_FIELDS_MAX} fields, but got ${fields.length}`,
    );
  const vectors: VectorField[] = [];
  const filters: DocumentPath[] = [];
  const seen = new Set<string>();
  for (const field of fields) {
    if (field.value("type") === "autoEmbed")
      throw field.unsupported("type", "autoEmbed; compute the vectors in your program");
    const type = field.choice("type", ["vector", "filter"]) ?? field.missing("type");
    const path = pathOf(field);
    if (seen.has(path.text))
      throw field.error("path", `the path ${showValue(path.text)} is listed twice`);
    seen.add(path.text);
    if (type === "vector") vectors.push(vectorField(field, path, vectors.length));
    else {
      field.only(["type", "path"]);
      filters.push(path);
    }
  }
  if (vectors.length > 0) return { vectors, filters };
  throw options.error("fields", 'a vector index must have a field of type "vector"');
}

function definitionOfShortForm(key: IndexDefinition["key"], options: Options): DocumentValue {
  const numDimensions = options.integer("dimensions", 1, DIMENSIONS_MAX);
  if (numDimensions === undefined)
    throw badDefinition(
      'a vector index requires "dimensions", the length of its vectors, such as {dimensions: 384}',
    );
  const similarity = options.choice("similarity", SIMILARITIES) ?? "cosine";
  return {
    fields: key.map(([path, order]): DocumentValue =>
      order === "vector"
        ? { type: "vector", path, numDimensions, similarity }
        : { type: "filter", path },
    ),
  };
}

/** The key and the options of the short form may repeat what a definition says, but not contradict it. */
function requireAgreement(
  key: IndexDefinition["key"],
  options: Options,
  { vectors, filters }: VectorFields,
): void {
  for (const [path, order] of key) {
    const paths = order === "vector" ? vectors.map((field) => field.path) : filters;
    if (!paths.some(({ text }) => text === path))
      throw badDefinition(
        `${showValue(path)} is in the index key, but is not a ${order === "vector" ? order : "filter"} ` +
          "field in the definition",
      );
  }
  const stated = {
    dimensions: options.integer("dimensions", 1, DIMENSIONS_MAX),
    similarity: options.choice("similarity", SIMILARITIES),
  };
  for (const name of ["dimensions", "similarity"] as const)
    if (vectors.some((field) => field[name] !== (stated[name] ?? field[name])))
      throw badDefinition(
        `the option "${name}" conflicts with "definition"; specify only one of them`,
      );
}

function pathOf(field: Options): DocumentPath {
  const path = parsePath(field.text("path") ?? field.missing("path"), `${field.at}.path`);
  if (path.names.some((name) => name.startsWith("$")))
    throw field.error("path", "a field name must not begin with $");
  return path;
}

/** The options about Atlas's graphs and its quantization are checked, and have no effect. */
function vectorField(field: Options, path: DocumentPath, number: number): VectorField {
  field
    .only("type path numDimensions similarity quantization indexingMethod hnswOptions".split(" "))
    .accept({ quantization: ["none", "scalar", "binary"], indexingMethod: ["hnsw", "flat"] });
  const graph = field.object("hnswOptions")?.only(["maxEdges", "numEdgeCandidates"]);
  for (const name of graph?.names ?? []) graph!.integer(name, 1);
  if (path.names[0] === "_id") throw field.error("path", "_id cannot be a vector field");
  return {
    number,
    path,
    dimensions: field.integer("numDimensions", 1, DIMENSIONS_MAX) ?? field.missing("numDimensions"),
    similarity: field.choice("similarity", SIMILARITIES) ?? field.missing("similarity"),
  };
}

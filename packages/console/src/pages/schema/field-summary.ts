/** Counts the fields and types of a sample of documents, and drafts a schema that the sample satisfies. */
import {
  type BsonType,
  type DocumentValue,
  bsonTypeOf,
  documentOf,
  entriesIn,
} from "@kvs/codec/internal";
import { NUMBER_TYPES } from "../../values/numbers.ts";

/** Documents that use names as keys would have a field for each key. */
export const FIELDS_MAX = 300;
const DEPTH_MAX = 6;

export interface FieldSummary {
  /** The names that lead to the field. As in a filter, they lead through arrays. */
  readonly names: readonly string[];
  /** The positions in the sample of the documents that have the field. */
  readonly documents: Set<number>;
  /** The same for each type. */
  readonly types: Map<BsonType, Set<number>>;
  readonly elementTypes: Set<BsonType>;
  readonly children: Map<string, FieldSummary>;
  /** The first value that is neither null nor empty. */
  example?: DocumentValue;
}

export interface Summary {
  readonly documentCount: number;
  /** Each field is followed by the fields within it. */
  readonly fields: readonly FieldSummary[];
  /** Whether fields are left out, because there are too many or they lie too deep. */
  readonly isCut: boolean;
}

export function summarize(sample: readonly DocumentValue[]): Summary {
  const root = newField([]);
  let [fieldCount, isCut] = [0, false];
  const noteMembers = (parent: FieldSummary, object: DocumentValue, at: number): void => {
    for (const [name, value] of entriesIn(object)) {
      // The database adds the version to what it returns. A schema never sees it.
      if (parent === root && name === "_version") continue;
      if (
        !parent.children.has(name) &&
        fieldCount < FIELDS_MAX &&
        parent.names.length < DEPTH_MAX
      ) {
        parent.children.set(name, newField([...parent.names, name]));
        fieldCount++;
      }
      const field = parent.children.get(name);
      if (field === undefined) isCut = true;
      else noteValue(field, value, at);
    }
  };
  const noteValue = (field: FieldSummary, value: DocumentValue, at: number): void => {
    const type = bsonTypeOf(value);
    field.documents.add(at);
    field.types.set(type, (field.types.get(type) ?? new Set<number>()).add(at));
    if (!isBlank(value)) field.example ??= value;
    noteMembers(field, value, at);
    for (const element of Array.isArray(value) ? (value as DocumentValue[]) : []) {
      field.elementTypes.add(bsonTypeOf(element));
      noteMembers(field, element, at);
    }
  };
  for (const [at, document] of sample.entries()) noteMembers(root, document, at);
  return { documentCount: sample.length, fields: descendantsOf(root), isCut };
}

function newField(names: readonly string[]): FieldSummary {
  return {
    names,
    documents: new Set(),
    types: new Map(),
    elementTypes: new Set(),
    children: new Map(),
  };
}

function isBlank(value: DocumentValue): boolean {
  return value === null || value === "" || (Array.isArray(value) && value.length === 0);
}

function descendantsOf({ children }: FieldSummary): FieldSummary[] {
  return [...children.values()].flatMap((child) => [child].concat(descendantsOf(child)));
}

/** Names the types of the top-level fields, and requires the fields that every document has. */
export function draftSchema({ fields, documentCount }: Summary): DocumentValue {
  const outer = fields.filter(({ names }) => names.length === 1 && names[0] !== "_id");
  const required = outer
    .filter(({ documents }) => documents.size === documentCount)
    .map(({ names }) => names[0]!);
  const properties = outer.map(({ names, types }): [string, DocumentValue] => {
    // JavaScript stores 5 as an int and 5.5 as a double, so one width would refuse the next write.
    const all = [
      ...new Set([...types.keys()].map((type) => (NUMBER_TYPES.has(type) ? "number" : type))),
    ];
    return [names[0]!, { bsonType: all.length === 1 ? all[0]! : all }];
  });
  return {
    bsonType: "object",
    ...(required.length > 0 && { required }),
    properties: documentOf(properties),
  };
}

/** Only all is 100 %, and only none is 0 %: the one odd document is what a reader looks for. */
export function formatShare(count: number, total: number): string {
  const percent = Math.round((100 * count) / total);
  if (percent === 0 && count > 0) return "<1%";
  return percent === 100 && count < total ? ">99%" : `${percent}%`;
}

/** Which stored document a row stands for. A projection may hide or compute the fields that tell, and the row then cannot be changed. */
import {
  type AnyDocument,
  type DocumentValue,
  documentOf,
  entriesOf,
  isDocument,
  memberOf,
  toPlain,
} from "@kvs/codec/internal";
import { type CollectionOptions } from "../../api/collection-options.ts";
import { exactBody } from "../../api/documents.ts";

/** The fields that identify a document. The ids of a time series may repeat, so a point also needs its time and its series. */
export function identityOf({ timeseries }: CollectionOptions): string[] {
  return ["_id", timeseries?.timeField, timeseries?.metaField].filter((name) => name !== undefined);
}

/** A text that is the same for all versions of a document. */
export function keyOf(document: AnyDocument, identity: readonly string[]): string {
  return exactBody(identity.map((name) => ({ value: memberOf(document, name) })));
}

/** The filter for those of the documents that also match `within`. */
export function filterOfDocuments(
  documents: readonly AnyDocument[],
  identity: readonly string[],
  within?: AnyDocument,
): AnyDocument {
  const conditionsOf = (document: AnyDocument): AnyDocument =>
    documentOf(
      identity.map((name) => {
        const value = memberOf(document, name);
        return [name, value === undefined ? { $exists: false } : { $eq: value }];
      }),
    );
  const filter: AnyDocument =
    identity.length === 1
      ? { _id: { $in: documents.map((document) => memberOf(document, "_id")!) } }
      : { $or: documents.map(conditionsOf) };
  return within === undefined ? filter : { $and: [within, filter] };
}

/** Whether a projection shows a field as it is stored, and neither hides it, nor computes it, nor shows only a part of it. */
export function showsWhole(projection: AnyDocument | undefined, field: string): boolean {
  const rules = entriesOf(projection ?? {});
  const own = rules.find(([path]) => path === field || path.startsWith(`${field}.`));
  if (own !== undefined) return own[0] === field && flagOf(own[1]) === true;
  const others = rules.length === 1 ? rules : rules.filter(([path]) => path !== "_id");
  return field === "_id" || others.every(([, rule]) => keepsOtherFields(rule));
}

function keepsOtherFields(rule: DocumentValue): boolean {
  if (!isDocument(rule)) return flagOf(rule) === false;
  return entriesOf(rule).every(([name, inner]) =>
    name.startsWith("$") ? name === "$slice" || name === "$meta" : keepsOtherFields(inner),
  );
}

function flagOf(rule: DocumentValue): boolean | undefined {
  const plain = toPlain(rule);
  return ["number", "bigint", "boolean"].includes(typeof plain) ? Boolean(plain) : undefined;
}

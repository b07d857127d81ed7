/**
 * The part of the shortcut `equality-join` for a relation to one document by its `_id`. It reads each
 * related document directly, which saves about 40 % of the time of a page of 50 such documents.
 *
 * It stops at the first document of a batch that it cannot join at once, for example because a page
 * is not in the cache. The general join gets the rest of that batch, and reads its pages ahead.
 */
import {
  ByteWriter,
  DOCUMENT_DEPTH_MAX,
  type DocumentValue,
  SHORT_DOCUMENT_BYTES,
  Token,
  appendMembers,
  checkDocument,
  decodeExact,
  encodeDocument,
  entriesIn,
  isDocument,
  prependMember,
  rewriteCount,
} from "@kvs/codec/internal";
import { ignoreFailure } from "@kvs/env/internal";
import { metaOf, withMeta } from "../../language/document-meta.ts";
import { isArray } from "../../language/expression/evaluation.ts";
import { type Projection, parseProjection } from "../../language/projection/parse-projection.ts";
import { selectAtOnce } from "../../language/projection/select-bytes.ts";
import { type StoredDocument } from "../../language/sort/sorted-runs.ts";
import { readsStoredBytes } from "../../language/stored/work-limit.ts";
import { type CollectionView } from "../../plans/collection-view.ts";
import { rowKeyOfId } from "../../rows/document-id.ts";
import { documentIn } from "../collection-source.ts";
import { EncodedPath, MemberReplacer } from "./encoded-parts.ts";
import { type Lookup } from "./join-shape.ts";
import { flagOf } from "./stage-effects.ts";
import { Output, type Stage, type StageCall, mapped } from "./stage.ts";

/** Returns `general` unless the join is such a relation, without a filter and relations of its own. */
export function joinById(lookup: Lookup, general: Stage): Stage {
  const { run } = lookup.call;
  const isOn = run.shortcuts["equality-join"].isOn && readsStoredBytes(run) && !run.isRuled;
  if (!isOn || !isRelationById(lookup)) return general;
  const { leading, calls } = lookup.pipeline;
  const join = joining(lookup, calls[0] && parseProjection(calls[0].operand));
  return async function* (input) {
    const { source } = leading!;
    const view = (await source.isSeries?.()) === true ? undefined : await source.open();
    const output = new Output();
    for await (const documents of input) {
      let count = 0;
      for (const document of documents) {
        const joined = view && join(document, view);
        if (joined === undefined) break;
        count++;
        if (output.add(withMeta(joined, metaOf(document)))) yield output.take();
        const pause = run.wait();
        if (pause !== undefined) await pause;
      }
      if (!output.isEmpty) yield output.take();
      if (count < documents.length)
        yield* general(mapped([documents.slice(count)], run, (each) => each));
    }
  };
}

function isRelationById({ as, inner, pipeline, variables }: Lookup): boolean {
  const { leading, calls } = pipeline;
  if (inner.joinsRelations !== true || leading?.joinPath !== "_id") return false;
  const { limit, skip, collation } = leading.plan;
  const isPlain = leading.filters.length + variables.length + skip === 0 && collation === undefined;
  const setsField = as.length === 1 && as[0] !== "_id";
  return limit === 1 && isPlain && setsField && calls.length <= 1 && calls.every(selects);
}

/** Whether a stage is a `$project` that only includes or excludes fields. */
function selects({ name, operand }: StageCall): boolean {
  return name === "$project" && entriesIn(operand).every(([, each]) => flagOf(each) !== undefined);
}

/** Returns the function that joins one document. It returns `undefined` if that needs the general join. */
function joining(
  { as, localPath }: Lookup,
  projection: Projection | undefined,
): (document: StoredDocument, view: CollectionView) => StoredDocument | undefined {
  const keyIn = keyReader(localPath!);
  const replacer = new MemberReplacer(as);
  const start = appendMembers(encodeDocument({}), 1, [encodeDocument(as[0]!)]);
  const none = encodeDocument([]);
  const writer = new ByteWriter();
  /** Encodes the object whose only member is the array of the related document. */
  const encodeMember = (related: StoredDocument | undefined): Uint8Array => {
    writer.reset();
    writer.bytes(start);
    writer.bytes(none);
    if (related === undefined) return writer.view();
    if (projection !== undefined) writer.bytes(selectAtOnce(projection, related).view());
    else if (related.id === undefined) writer.bytes(related.data);
    else prependMember(writer, "_id", related.id, related.data);
    rewriteCount(writer, start.length, 1);
    return writer.view();
  };
  return ({ id, data }, view) => {
    const value = keyIn(data);
    if (value === undefined) return undefined;
    const key = value === null ? undefined : rowKeyOfId(view.space, value);
    const row = key && view.rows.read(key);
    // The general join reads the document again, and reports a failure.
    if (row instanceof Promise) return void row.catch(ignoreFailure);
    if (row !== undefined && row.value.length > SHORT_DOCUMENT_BYTES) return undefined;
    const member = encodeMember(row && documentIn(row.value, value));
    if (mayBeTooDeep(member)) checkDocument(member);
    return { id, data: replacer.replace(data, member) };
  };
}

/**
 * Returns the function that reads a document's key. It returns null for a missing key, and `undefined`
 * if the general join must find the keys.
 */
function keyReader(path: readonly string[]): (data: Uint8Array) => DocumentValue | undefined {
  const field = new EncodedPath(path);
  // A path that is not found may lead through an array, or be an `_id` that is stored apart.
  const ifNotFound = path.length > 1 || path[0] === "_id" ? undefined : null;
  return (data) => {
    if (data.length > SHORT_DOCUMENT_BYTES) return undefined;
    const bytes = field.valueIn(data);
    if (bytes === undefined) return ifNotFound;
    const value = decodeExact(bytes);
    return isArray(value) || isDocument(value) ? undefined : value;
  };
}

/** Each level of a document begins with a byte of at least `Token.MAP`. Counting those costs less than a check. */
function mayBeTooDeep(data: Uint8Array): boolean {
  let levels = 0;
  for (let at = 0; at < data.length; at++) if (data[at]! >= Token.MAP) levels++;
  return levels >= DOCUMENT_DEPTH_MAX;
}

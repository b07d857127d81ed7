/** The requests that set and read the schema of a collection, and that check its documents against one. */
import { compareBytes, decodeDocument } from "@kvs/codec";
import { quote } from "@kvs/env/internal";
import {
  type Answers,
  type Declaration,
  REPORTED_VIOLATIONS_MAX,
  type RequestContext,
  type RequestOf,
  checkCollectionName,
  protocolError,
} from "@kvs/protocol/internal";
import { type DocumentSource } from "../../plans/collection-view.ts";
import { idOf } from "../../rows/document-id.ts";
import { keyOfRow, rowRange, storedDocument } from "../../rows/rows.ts";
import { whileMoved } from "../../indexes/named-writes.ts";
import { type SpaceList } from "../../indexes/space-list.ts";
import { type CatalogEntry } from "../../indexes/catalog.ts";
import { CollectionSchema } from "../../indexes/collection-schema.ts";
import { Defaults } from "../../language/schema/defaults.ts";
import { seriesError } from "../../indexes/series/series-options.ts";

/** One part of a check ends after so long or so many documents: well below the timeout of a request. */
const PART_MS = 250;
export const PART_DOCUMENTS = 10_000;

/**
 * Sets or removes a schema. When this resolves, every write that was checked against the old one is applied.
 *
 * A handle of an older program sends its schema before its first call. A declared collection ignores that schema, because an
 * error would fail every read of the program.
 *
 * @returns Whether something differed; nothing is written otherwise.
 * @throws {KvsError} as `CollectionSchema` and `Catalogs.change`; `COLLECTION_DECLARED`.
 */
export async function setSchema(
  { database, spaces }: { readonly database: string; readonly spaces: SpaceList },
  { collection, rules, isExplicit }: RequestOf<"setSchema">,
  { write, checkDefinition }: RequestContext,
): Promise<boolean> {
  checkCollectionName(collection);
  const wanted = rules?.bytes;
  if (wanted !== undefined) CollectionSchema.of(wanted);
  return whileMoved(async () => {
    const space = await (wanted
      ? spaces.ensure(database, "collection", collection)
      : spaces.find(database, "collection", collection));
    if (space === undefined) return false;
    const change = ({ schema, ...rest }: CatalogEntry): CatalogEntry | undefined => {
      spaces.requireNamed(space, collection);
      checkDefinition?.(schema && decodeDocument(schema));
      if (wanted !== undefined && rest.windowMs !== undefined) throw withoutSchemas();
      if (schema && wanted ? compareBytes(schema, wanted) === 0 : schema === wanted)
        return undefined;
      if (rest.declared === undefined) return { ...rest, ...(wanted && { schema: wanted }) };
      if (wanted === undefined || isExplicit === true)
        throw collectionDeclared(collection, rest.declared);
      const fields = { database, collection, revision: rest.declared.revision };
      spaces.catalogs.trace.event(
        "info",
        "query.schema",
        "ignored a client's schema because the collection is declared by a definition",
        fields,
      );
      return undefined;
    };
    return spaces.catalogs.change(space, change, write);
  });
}

export function collectionDeclared(
  collection: string,
  { revision }: Declaration,
  what = "schema and validator",
): Error {
  const message =
    `the ${what} of ${quote(collection)} are managed by a database definition (revision ${revision}); ` +
    "change them in the newest definition and add a migration, or run kvsctl migration undeclare";
  return protocolError("COLLECTION_DECLARED", message, {
    details: { collection, revision, mongoCode: 20 },
  });
}

export function withoutSchemas(): Error {
  return seriesError(
    "a time series cannot have a schema; validate its points before you insert them",
    72,
  );
}

export async function readSchema(source: DocumentSource): Promise<Answers["schema"]> {
  const view = await source.open();
  try {
    const data = (await view?.catalog())?.entry.schema;
    return data && { data };
  } finally {
    view?.close();
  }
}

/** Checks the next part of a collection. Nothing is kept between the parts, so any node can answer the next. */
export async function checkSchema(
  source: DocumentSource,
  { rules, from, defaults: encoded }: RequestOf<"checkSchema">,
): Promise<Answers["checkSchema"]> {
  const { clock, turns: budget, sortSpace } = source;
  const schema = CollectionSchema.of(rules.bytes);
  const defaults = encoded && Defaults.of(encoded);
  const report = {
    checkedCount: 0,
    invalidCount: 0,
    violations: [] as Answers["checkSchema"]["violations"][number][],
  };
  const view = await source.open();
  if (view === undefined) return { ...report, next: undefined };
  const endMs = clock.monotonicMs() + PART_MS;
  try {
    if ((await view.catalog()).series !== undefined) throw withoutSchemas();
    for await (const rows of view.rows.walk(rowRange(view.space, from, undefined))) {
      for (const { key, value } of rows) {
        const isOver =
          report.checkedCount === PART_DOCUMENTS ||
          (report.checkedCount > 0 && clock.monotonicMs() > endMs);
        if (isOver) return { ...report, next: keyOfRow(key).slice() };
        await budget.wait();
        const document = storedDocument(key, value);
        const found = await schema.check(document, { budget, sortSpace }, defaults);
        report.checkedCount++;
        if (found === undefined || report.invalidCount++ >= REPORTED_VIOLATIONS_MAX) continue;
        report.violations.push({
          id: idOf(document),
          path: found.path,
          rule: found.rule,
          message: found.message,
        });
      }
    }
    return { ...report, next: undefined };
  } finally {
    view.close();
  }
}

/** The requests that set the rules of a collection, advise on them, and explain them. */
import { type DocumentObject, compareBytes, decodeDocument, encodeDocument } from "@kvs/codec";
import { isKvsError, quote } from "@kvs/env/internal";
import {
  type FoundDocument,
  type RequestContext,
  type RequestOf,
  type RuleVerdict,
  type RulesAdvice,
  type RulesExplanation,
  badArgument,
  checkCollectionName,
} from "@kvs/protocol/internal";
import type { CollectionResolver } from "../../execution/collection-resolver.ts";
import { RuleReader, unruledKind } from "../../execution/ruling.ts";
import type { Catalog, CatalogEntry } from "../../indexes/catalog.ts";
import { whileMoved } from "../../indexes/named-writes.ts";
import type { FilterNode } from "../../language/filter/filter-node.ts";
import { CompiledRules, type Operation } from "../../language/rules/compiled-rules.ts";
import type { Binding } from "../../language/rules/rule-filter.ts";
import { indexesForFilter } from "../../plans/index-advice.ts";
import { checkedIdKey } from "../../rows/document-id.ts";
import { type RowView, sharedView } from "../../rows/row-access.ts";
import { rowKey, storedDocument } from "../../rows/rows.ts";
import { collectionDeclared } from "../catalog/schema-requests.ts";
import { fixedWarnings } from "./rule-warnings.ts";

/**
 * Sets or removes the rules. When this resolves, no write under the old ones commits any more.
 *
 * @returns Whether they differed.
 * @throws {KvsError} as `CompiledRules` and `Catalogs.change`; `COLLECTION_DECLARED`.
 */
export async function setRules(
  resolver: CollectionResolver,
  { collection, rules: given }: RequestOf<"setRules">,
  { write, checkDefinition }: RequestContext,
): Promise<boolean> {
  const { database, spaces } = resolver;
  checkCollectionName(collection);
  const wanted = given?.bytes;
  if (wanted !== undefined) void new CompiledRules(wanted); // validates them
  return whileMoved(async () => {
    const space = await (wanted === undefined
      ? resolver.space(collection)
      : spaces.ensure(database, "collection", collection));
    if (space === undefined) return false;
    const change = ({ rules, ...rest }: CatalogEntry): CatalogEntry | undefined => {
      spaces.requireNamed(space, collection);
      checkDefinition?.(rules && decodeDocument(rules));
      if (wanted === undefined) return rules && rest;
      requireRuledKind(collection, rest);
      if (rules && compareBytes(rules, wanted) === 0) return undefined;
      if (rest.declared?.hasRules) throw collectionDeclared(collection, rest.declared, "rules");
      return { ...rest, rules: wanted };
    };
    return spaces.catalogs.change(space, change, write);
  });
}

/** @throws {KvsError} `BAD_OPTION` for a kind of collection that rules cannot guard. */
export function requireRuledKind(collection: string, entry: CatalogEntry): void {
  const kind = unruledKind(entry);
  if (kind !== undefined)
    throw badArgument("rules", `${quote(collection)} is ${kind}, which cannot have rules`);
}

export function adviseRules(
  resolver: CollectionResolver,
  { collection }: RequestOf<"adviseRules">,
): Promise<FoundDocument> {
  return answerBy(resolver, collection, {}, async (reader, view): Promise<RulesAdvice> => {
    const { rules } = await reader.place(collection);
    const [suggested, warnings] = [
      new Map<string, RulesAdvice["suggestedIndexes"][number]>(),
      new Set<string>(),
    ];
    const advise = async (name: string, filter: FilterNode): Promise<Catalog | undefined> => {
      const space = await reader.spaceOf(name);
      const catalog =
        space === undefined ? undefined : await resolver.spaces.catalogs.seenBy(view, space);
      for (const key of indexesForFilter(filter, catalog?.maintained ?? []))
        suggested.set(JSON.stringify([name, key]), { collection: name, key });
      return catalog;
    };
    await advise(collection, rules.readFilter(ANY_CALLER));
    for (const { name, from, match } of rules.lookups.write) {
      if ((await advise(from, match.bind(ANY_CALLER))) === undefined)
        warnings.add(
          `the lookup ${name} matches nothing, because ${quote(from)} does not exist or is not an ordinary collection`,
        );
    }
    for (const warning of fixedWarnings(rules)) warnings.add(warning);
    return { suggestedIndexes: [...suggested.values()], warnings: [...warnings] };
  });
}

export function explainRules(
  resolver: CollectionResolver,
  { collection, id, claims }: RequestOf<"explainRules">,
  context: RequestContext,
): Promise<FoundDocument> {
  return answerBy(
    resolver,
    collection,
    context,
    async (reader, view): Promise<RulesExplanation> => {
      const ruled = await reader.resolve(collection, claims, "write");
      const key = rowKey(ruled.space, checkedIdKey(id));
      const row = await view.read(key);
      const document = row && storedDocument(key, row.value);
      const unread = document
        ? await ruled.whyNot("read", document)
        : "the document does not exist";
      const whyNot = async (operation: Operation): Promise<string | undefined> =>
        // An insert is allowed even if the caller cannot read the new document.
        document && (unread === undefined || operation === "insert")
          ? ruled.whyNot(operation, document)
          : unread;
      const operations = {
        // Without a document there are no fields to test, and an insert may well be allowed.
        ...(document && { insert: verdictOf(await whyNot("insert")) }),
        update: verdictOf(await whyNot("update")),
        delete: verdictOf(await whyNot("delete")),
      };
      const { clauses, lookups } = ruled.rules;
      const filters = [
        ...lookups.write.map(({ match }) => match),
        ...clauses.map(({ filter }) => filter),
      ];
      const binding = await ruled.bindings.forDocuments([document]);
      const values = new Map(
        filters.flatMap((filter) =>
          filter.variables.map((name) => [name, filter.variableValue(name, binding)] as const),
        ),
      );
      const variables = Array.from(values, ([name, value]) => ({ name, value: value ?? null }));
      return {
        exists: row !== undefined,
        read: verdictOf(unread),
        write: operations.delete.isAllowed ? operations.delete : operations.update,
        ...(ruled.rules.hasOperationRules && operations),
        variables,
      };
    },
  );
}

/** Each variable has a value, which `$toObjectId` can convert too. */
const ANY_CALLER: Binding = { valueFor: () => "0".repeat(24), nowMs: 0 };

function verdictOf(reason: string | undefined): RuleVerdict {
  return reason === undefined ? { isAllowed: true } : { isAllowed: false, reason };
}

async function answerBy(
  resolver: CollectionResolver,
  collection: string,
  context: RequestContext,
  body: (reader: RuleReader, view: RowView) => Promise<object>,
): Promise<FoundDocument> {
  const view = await resolver.rows.view();
  try {
    const answer = await body(new RuleReader(resolver, sharedView(view), context), view);
    return { data: encodeDocument(answer as DocumentObject) };
  } catch (error) {
    // This caller lacks no right.
    if (!isKvsError(error, "FORBIDDEN")) throw error;
    throw badArgument(
      "collection",
      `collection ${quote(collection)} does not exist or has no rules, so ruled callers cannot use it; ` +
        "check its name, or call setRules",
    );
  } finally {
    view.close();
  }
}

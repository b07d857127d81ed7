/** Joins the mappings of a search index, the inverted index of `@kvs/search`, and the packer. */
import { type DocumentValue, type Turns, compareBytes, decodeValueKey } from "@kvs/codec/internal";
import { FairCache, inTurns } from "@kvs/env/internal";
import {
  type AnalyzedDocument,
  type DocumentChange,
  type DocumentChanges,
  type FixedStatistics,
  InvertedIndex,
  PageCache,
  PendingDocuments,
  type Searcher,
} from "@kvs/search";
import { showValue } from "../../language/show-value.ts";
import { refused } from "../index-keys.ts";
import type { IndexBase, IndexLayout } from "../index-kind.ts";
import type { PackedIndex, PackedView } from "../packed/packed-view.ts";
import type {
  CheckContext,
  CheckResult,
  PackContext,
  PackedDocument,
  Packing,
  Shared,
} from "../packed/packing.ts";
import { type Mappings, compileMappings } from "./mappings.ts";
import { DocumentValues, FieldBuilder, analyze } from "./search-document.ts";
import { weightsOf } from "./search-paths.ts";

/** A compiled search index. */
export interface SearchIndex extends PackedIndex<AnalyzedDocument> {
  readonly mappings: Mappings;
  readonly weights: ReadonlyMap<string, number>;
  /** It holds only caches. All search indexes share that of the pages. */
  inverted(engine: Pick<PackContext, "shared">): InvertedIndex;
}

/** The terms of so much ordinary text take about 20 MB while they are packed. */
const SLICE = { documents: 8192, bytes: 4 << 20 };
/** About what a term with its position, and a field, take in memory. Frequent terms share their strings. */
const TERM_BYTES = 40;
const FIELD_BYTES = 256;
const CHECK_CACHE_BYTES: number = 4 << 20;

export function compileSearchIndex(base: IndexBase): SearchIndex {
  const { definition, analyzerVersion, weights } = base.definition;
  const mappings = compileMappings(definition as DocumentValue, analyzerVersion!);
  const { root } = mappings;
  const layout = { ...base, fields: [], isSparse: false };
  let made: InvertedIndex | undefined;
  const inverted: SearchIndex["inverted"] = ({ shared }) =>
    (made ??= new InvertedIndex({ cache: pageCacheOf(shared) }));
  return {
    ...layout,
    members: root.dynamic === undefined ? new Set(root.fields!.keys()) : "all",
    planner: undefined,
    entries: () => [],
    packed: packingOf(layout, mappings, inverted),
    mappings,
    weights: weightsOf(weights),
    inverted,
  };
}

function pageCacheOf({ caches, owner, group }: Shared): PageCache {
  const room = caches.of("searchPages", (bytes) => new FairCache(bytes));
  return new PageCache(room, owner, group);
}

function packingOf(
  layout: IndexLayout,
  mappings: Mappings,
  inverted: SearchIndex["inverted"],
): Packing<AnalyzedDocument> {
  const { root, costMax, dynamicObjects } = mappings;
  return {
    slice: { documents: SLICE.documents, bytes: Math.ceil(SLICE.bytes / costMax) },
    // The definition has then named every path, and a short document has too few characters to reach their limit.
    acceptsShort: dynamicObjects.length === 0 && costMax === 1,
    validate(members) {
      const { problem } = new DocumentValues(root, members);
      if (problem !== undefined) throw refused(layout, members, problem, 2);
    },
    derive: ({ members }, turns) => inTurns(analyze(new DocumentValues(root, members)), turns),
    sizeOf: ({ fields }) =>
      fields.reduce((bytes, { terms }) => bytes + FIELD_BYTES + terms.length * TERM_BYTES, 0),
    pack: (context, documents) =>
      inverted(context).replace(
        context.rows,
        changesOf(mappings, documents),
        context.turns,
        context,
      ),
    maintain: (context) => inverted(context).maintain(context.rows, context.turns, context),
    check: (context) => check(mappings, context),
  };
}

/** Analyzes each document when it is asked for it, and yields `undefined` after about every few thousand characters. */
function* changesOf(
  { root }: Mappings,
  documents: readonly PackedDocument[],
): Generator<DocumentChange | undefined, void, undefined> {
  const field = new FieldBuilder();
  let count = 0;
  for (const { idKey, members } of documents) {
    const values = members && new DocumentValues(root, members);
    yield { id: idKey, document: values && (yield* analyze(values, field)) };
    if (++count % 16 === 0 || (values?.characters ?? 0) > 512) yield;
  }
}

async function check(mappings: Mappings, context: CheckContext): Promise<CheckResult> {
  const { rows, turns } = context;
  async function* documents(): AsyncGenerator<DocumentChanges> {
    for await (const some of context.documents()) yield changesOf(mappings, some);
  }
  const inverted = new InvertedIndex({ cache: new PageCache(CHECK_CACHE_BYTES) });
  const { documentCount, problem } = await inverted.check(rows, turns, {
    documents: documents(),
    isPending: (id) => context.isPending(id),
  });
  const subject = problem?.id === undefined ? "" : ` ${showValue(decodeValueKey(problem.id))}`;
  return { entryCount: documentCount, problem: problem && problem.text + subject };
}

/** What the queries of one set of pending documents share. */
interface Memo {
  pending?: Promise<PendingDocuments>;
}

/** Searches the packed and the pending documents together. */
export async function openSearcher(
  index: SearchIndex,
  view: PackedView<AnalyzedDocument>,
  turns: Turns,
  fixed: FixedStatistics | undefined,
): Promise<Searcher> {
  const pending = view.pending.idKeys.length === 0 ? undefined : await invertPending(view, turns);
  return index.inverted(view).open(view.rows, turns, pending, fixed);
}

async function invertPending(
  view: PackedView<AnalyzedDocument>,
  turns: Turns,
): Promise<PendingDocuments> {
  const memo = memoOf(view);
  // The query that began the work may have been killed meanwhile. This one then does it anew.
  const shared = memo.pending && (await memo.pending.catch(() => undefined));
  if (shared !== undefined) return shared;
  const { idKeys, documents } = view.pending;
  let next = 0;
  const changes = idKeys.map((id): DocumentChange => {
    const isHeld = next < documents.length && compareBytes(documents[next]!.idKey, id) === 0;
    return { id, document: isHeld ? documents[next++]!.derived : undefined };
  });
  return (memo.pending = view.asStep(() => PendingDocuments.of(changes, turns)));
}

function memoOf({ pending }: PackedView<AnalyzedDocument>): Memo {
  pending.memo ??= {};
  return pending.memo as Memo;
}

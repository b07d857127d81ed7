import { type AnyDocument, entriesOf } from "@kvs/codec/internal";
import { type VNode } from "preact";
import { useState } from "preact/hooks";
import { type CollectionName } from "../../api/documents.ts";
import { type Load, useLoad } from "../../api/use-load.ts";
import { changeQuery, hrefOf, useRoute } from "../../app/route.ts";
import { Button } from "../../ui/button.tsx";
import { EmptyState } from "../../ui/empty-state.tsx";
import { formatCount } from "../../ui/format.ts";
import { Loaded } from "../../ui/loaded.tsx";
import { ValueTree } from "../../ui/value-tree.tsx";
import { preview, printLine } from "../../values/print-value.ts";
import { useUrlQuery } from "../data/query-bar.tsx";
import { encodeStages } from "../queries/stages.ts";
import { resultsOf, vectorOfText } from "./search-requests.ts";
import {
  type Highlight,
  type Hit,
  PAGES_MAX,
  PAGE_HITS,
  type Searchable,
  hitOf,
  pageOf,
  stagesOf,
} from "./search.ts";

/** Of a document's line, and of a passage's stretch of text. */
const LINE_CHARACTERS = 300;
const PASSAGES_MAX = 3;
/** `$search` counts exactly up to here. */
const COUNTED_MAX = 1000;

interface SearchResultsProps {
  readonly name: CollectionName;
  readonly indexes: readonly Searchable[];
  readonly index: Searchable;
}

/** One page of the search that the URL has. */
export function SearchResults({ name, indexes, index }: SearchResultsProps): VNode | null {
  const route = useRoute();
  const [text, page] = [route.query.get("q")?.trim() ?? "", pageOf(route.query.get("page"))];
  const { query: parts } = useUrlQuery();
  const isOfWords = index.vectorPath === undefined;
  const found = useLoad(
    async (api, signal) => {
      if (parts === undefined || (isOfWords && text === "")) return undefined;
      const asker = { api, name, signal };
      const given = text === "" ? undefined : text;
      const query = isOfWords ? text : given && (await vectorOfText(asker, index, given));
      const stages = stagesOf({ index, query, filter: parts.filter, page });
      return { stages, hits: (await resultsOf(asker, stages)).map(hitOf) };
    },
    [name.database, name.collection, index.title, text, parts, page],
  );
  if (parts === undefined) return null;
  if (isOfWords && text === "")
    return <EmptyState icon="search" title="Type some words, and press Enter" />;
  const similar = isOfWords ? indexes.find((each) => each.vectorPath && each.isReady) : index;
  return (
    <Loaded load={found as Load<NonNullable<typeof found.value>>}>
      {({ stages, hits }) => (
        <>
          <div class="row">
            <span class="result-count grow" role="status">
              {summaryOf(hits, page)}
            </span>
            <a href={pipelineHref(name, stages)}>Open as a pipeline</a>
          </div>
          {text === "" && (
            <p class="muted">Click Similar on a result to find the nearest documents.</p>
          )}
          <ol class="search-hits" aria-label="Results">
            {hits.slice(0, PAGE_HITS).map((hit) => (
              <HitCard key={printLine(hit.id)} name={name} hit={hit} similar={similar} />
            ))}
          </ol>
          <Paging page={page} hasNext={hits.length > PAGE_HITS && page < PAGES_MAX} />
        </>
      )}
    </Loaded>
  );
}

function summaryOf(hits: readonly Hit[], page: number): string {
  if (hits.length === 0) return page === 1 ? "No document matches" : "No further results";
  const first = (page - 1) * PAGE_HITS + 1;
  const range = `Results ${first} to ${first + Math.min(hits.length, PAGE_HITS) - 1}`;
  const { count } = hits[0]!;
  if (count === undefined) return range;
  return `${range} of ${formatCount(count)}${count < COUNTED_MAX ? "" : " or more"}`;
}

function pipelineHref(name: CollectionName, stages: readonly AnyDocument[]): string {
  const typed = stages.flatMap((stage, id) =>
    entriesOf(stage).map(([kind, operand]) => ({
      id,
      name: kind,
      text: printLine(operand),
      isOff: false,
    })),
  );
  const query = { tab: "pipeline", pipeline: encodeStages(typed) };
  return hrefOf(["data", name.database, name.collection], query);
}

function Paging({ page, hasNext }: { readonly page: number; readonly hasNext: boolean }): VNode {
  return (
    <div class="row">
      {page > 1 && (
        <Button icon="left" onClick={() => turnTo(page - 1)}>
          Previous
        </Button>
      )}
      {hasNext && (
        <Button icon="right" onClick={() => turnTo(page + 1)}>
          Next
        </Button>
      )}
    </div>
  );
}

function turnTo(page: number): void {
  changeQuery({ page: page === 1 ? undefined : String(page) });
  scrollTo(0, 0);
}

interface HitCardProps {
  readonly name: CollectionName;
  readonly hit: Hit;
  /** The index that finds similar documents, if there is one. */
  readonly similar: Searchable | undefined;
}

function HitCard({ name, hit, similar }: HitCardProps): VNode {
  const { id, document, score, highlights } = hit;
  const [isOpen, setOpen] = useState(false);
  const title = preview(id, LINE_CHARACTERS);
  const filter = printLine({ _id: id });
  return (
    <li class="card">
      <div class="row">
        <a class="mono grow" href={hrefOf(["data", name.database, name.collection], { filter })}>
          {title}
        </a>
        {score !== undefined && <small>Score {score.toFixed(3)}</small>}
        {similar && (
          <Button
            isSmall
            onClick={() => changeQuery({ index: similar.title, q: printLine(id), page: undefined })}
          >
            Similar
          </Button>
        )}
        <Button
          isSmall
          kind="quiet"
          icon={isOpen ? "up" : "down"}
          label="Show the document"
          aria-expanded={isOpen}
          onClick={() => setOpen(!isOpen)}
        />
      </div>
      {highlights.slice(0, PASSAGES_MAX).map((highlight, at) => (
        <Passage key={at} {...highlight} />
      ))}
      {isOpen ? (
        <ValueTree label={`Document ${title}`} value={document} />
      ) : (
        <code class="muted search-line">{lineOf(document, similar)}</code>
      )}
    </li>
  );
}

/** The beginning of a document, without its id and its vector, which tell a reader nothing. */
function lineOf(document: AnyDocument, similar: Searchable | undefined): string {
  const told = entriesOf(document).filter(([key]) => key !== "_id" && key !== similar?.vectorPath);
  return preview(new Map(told), LINE_CHARACTERS);
}

function Passage({ path, texts }: Highlight): VNode {
  return (
    <p class="search-passage">
      <small>{path}</small>{" "}
      {texts.map(({ value, type }, at) =>
        type === "hit" ? <mark key={at}>{value}</mark> : shortened(value),
      )}
    </p>
  );
}

/** A text without sentences is one long passage. Its ends stay, because they touch the words that were found. */
function shortened(text: string): string {
  const half = LINE_CHARACTERS / 2;
  return text.length > LINE_CHARACTERS
    ? `${text.slice(0, half)} … ${text.slice(-half)}`.toWellFormed()
    : text;
}

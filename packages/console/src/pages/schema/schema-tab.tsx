import { type DocumentValue } from "@kvs/codec";
import { type VNode } from "preact";
import { useContext } from "preact/hooks";
import { type CollectionOptions, ShownOptions } from "../../api/collection-options.ts";
import { type CollectionName } from "../../api/documents.ts";
import { readDocuments } from "../../api/read-documents.ts";
import { useLoad } from "../../api/use-load.ts";
import { Button } from "../../ui/button.tsx";
import { EmptyState } from "../../ui/empty-state.tsx";
import { formatDocuments } from "../../ui/format.ts";
import { Loaded, Loading } from "../../ui/loaded.tsx";
import { Section } from "../../ui/page.tsx";
import { Table } from "../../ui/table.tsx";
import { preview, printName } from "../../values/print-value.ts";
import { type FieldSummary, type Summary, formatShare, summarize } from "./field-summary.ts";
import { SchemaSection } from "./schema-section.tsx";
import { hrefOfMatches } from "./stored-schema.ts";

const SAMPLE_DOCUMENTS = 1000;

/** The fields that documents have, beside the schema that they must have. */
export function SchemaTab(name: CollectionName): VNode {
  const options = useContext(ShownOptions);
  return options === undefined ? <Loading /> : <Sections name={name} options={options} />;
}

function Sections({ name, options }: { name: CollectionName; options: CollectionOptions }): VNode {
  const load = useLoad(async (api, signal) => {
    const { query, which } = samplingOf(options);
    const { documents, hasMore } = await readDocuments(api, name, query, signal);
    const count = formatDocuments(documents.length);
    const isAll = !hasMore && documents.length < SAMPLE_DOCUMENTS;
    return {
      ...summarize(documents),
      source: `Based on ${isAll ? "the collection's" : which} ${count}.`,
    };
  }, []);
  const canHaveSchema = options.timeseries === undefined;
  return (
    <div class="schema-sections">
      <Section
        title="Fields"
        description={load.value?.source}
        actions={
          <Button isSmall icon="refresh" isBusy={load.isLoading} onClick={load.reload}>
            Sample again
          </Button>
        }
      >
        <Loaded load={load}>{(summary) => <FieldTable name={name} summary={summary} />}</Loaded>
        {load.value?.isCut === true && (
          <small>
            Some fields are not shown, because there are too many or they are nested too deeply.
          </small>
        )}
        {!canHaveSchema && <small>A time series cannot have a schema.</small>}
      </Section>
      {canHaveSchema && <SchemaSection name={name} summary={load.value} />}
    </div>
  );
}

/** `$sample` would read all of a time series. */
function samplingOf({ timeseries }: CollectionOptions): { query: object; which: string } {
  const limit = SAMPLE_DOCUMENTS;
  if (timeseries !== undefined)
    return { query: { sort: { [timeseries.timeField]: -1 }, limit }, which: "the newest" };
  return { query: { pipeline: [{ $sample: { size: limit } }] }, which: "a random sample of" };
}

function FieldTable({ name, summary }: { name: CollectionName; summary: Summary }): VNode {
  return (
    <Table
      label="Fields"
      rows={summary.fields}
      keyOf={(_, at) => at}
      empty={<EmptyState icon="table" title="There are no documents here yet" />}
      columns={[
        { title: "Field", cell: (field) => <FieldName {...field} /> },
        {
          title: "Types",
          cell: (field) => <Types name={name} field={field} total={summary.documentCount} />,
        },
        {
          title: "Example",
          cell: ({ example, children }) =>
            example !== undefined &&
            children.size === 0 && <code class="muted">{preview(example, 80)}</code>,
        },
      ]}
    />
  );
}

function FieldName({ names }: FieldSummary): VNode {
  return (
    <code>
      <span class="muted">{names.slice(0, -1).map((name) => `${printName(name)}.`)}</span>
      <wbr />
      <strong>{printName(names.at(-1)!)}</strong>
    </code>
  );
}

/** Each type, and the absence of the field, is a link to such documents. */
function Types(props: { name: CollectionName; field: FieldSummary; total: number }): VNode {
  const { name, field, total } = props;
  // A filter would take such a name for a path or an operator.
  const canFilter = field.names.every((each) => /^[^$.][^.]*$/.test(each));
  const badge = (title: string, count: number, condition: DocumentValue): VNode => {
    const look = title === "missing" ? "badge" : "badge accent";
    const text = count === total ? title : `${title} ${formatShare(count, total)}`;
    if (!canFilter) return <span class={look}>{text}</span>;
    return (
      <a class={look} href={hrefOfMatches(name, { [field.names.join(".")]: condition })}>
        {text}
      </a>
    );
  };
  const elements = [...field.elementTypes].toSorted().join(", ");
  const missingCount = total - field.documents.size;
  return (
    <div class="schema-types">
      {[...field.types]
        .toSorted(([, one], [, other]) => other.size - one.size)
        .map(([type, { size }]) =>
          badge(type === "array" && elements !== "" ? `array of ${elements}` : type, size, {
            $type: type,
          }),
        )}
      {missingCount > 0 && badge("missing", missingCount, { $exists: false })}
    </div>
  );
}

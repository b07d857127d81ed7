/** The kind of a collection: as a badge, as a sentence, and as the fields that choose it for a new one. */
import { formatSize } from "@kvs/env/internal";
import type { CreateCollectionOptions } from "@kvs/protocol";
import { type VNode } from "preact";
import { type CollectionOptions } from "../../api/collection-options.ts";
import { Badge } from "../../ui/badge.tsx";
import { SelectField, TextField } from "../../ui/field.tsx";
import { formatCount, formatDuration } from "../../ui/format.ts";

const KINDS = [
  { value: "ordinary", title: "Ordinary" },
  { value: "ordered", title: "In the order of insertion" },
  { value: "capped", title: "Capped" },
  { value: "series", title: "Time series" },
] as const;
const GRANULARITIES = ["seconds", "minutes", "hours"] as const;

export function KindBadge({ options }: { readonly options: CollectionOptions }): VNode | null {
  if (options.viewOn !== undefined) return <Badge>view</Badge>;
  if (options.timeseries !== undefined) return <Badge>time series</Badge>;
  if (options.capped === true) return <Badge>capped</Badge>;
  return options.insertionOrder === true ? <Badge>insertion order</Badge> : null;
}

/** `undefined` for an ordinary collection. */
export function describeKind(options: CollectionOptions): string | undefined {
  const { timeseries, expireAfterSeconds, size = 0, max } = options;
  if (timeseries !== undefined) {
    const { timeField, metaField } = timeseries;
    const series = metaField === undefined ? "" : `, and “${metaField}” identifies its series`;
    const expiry =
      expireAfterSeconds === undefined
        ? ""
        : ` Points expire after ${formatDuration(1000 * expireAfterSeconds)}.`;
    return `A time series. Each point stores its time in “${timeField}”${series}.${expiry}`;
  }
  if (options.capped === true) {
    const count = max === undefined ? "" : ` or ${formatCount(max)} documents`;
    return `A capped collection. The oldest documents are deleted when it exceeds ${formatSize(size)}${count}.`;
  }
  return options.insertionOrder === true
    ? "This collection keeps its documents in insertion order."
    : undefined;
}

/** The fields of the form, as they were typed. */
export interface KindDraft {
  readonly kind: (typeof KINDS)[number]["value"];
  readonly size: string;
  readonly max: string;
  readonly timeField: string;
  readonly metaField: string;
  readonly granularity: (typeof GRANULARITIES)[number];
  readonly expiry: string;
}

export const ORDINARY: KindDraft = {
  kind: "ordinary",
  size: "",
  max: "",
  timeField: "",
  metaField: "",
  granularity: "seconds",
  expiry: "",
};

/** `undefined` while a field that the kind needs is empty. */
export function optionsOfDraft(draft: KindDraft): CreateCollectionOptions | undefined {
  const { kind, size, max, granularity, expiry } = draft;
  const [timeField, metaField] = [draft.timeField.trim(), draft.metaField.trim()];
  if (kind === "ordinary") return {};
  if (kind === "ordered") return { insertionOrder: true };
  if ((kind === "capped" ? size : timeField) === "") return undefined;
  if (kind === "capped")
    return { capped: true, size: Number(size), ...(max !== "" && { max: Number(max) }) };
  return {
    timeseries: { timeField, ...(metaField !== "" && { metaField }), granularity },
    ...(expiry !== "" && { expireAfterSeconds: Number(expiry) }),
  };
}

export function KindFields(props: {
  readonly draft: KindDraft;
  readonly onDraft: (draft: KindDraft) => void;
}): VNode {
  const { draft, onDraft } = props;
  const bound = <Name extends keyof KindDraft>(name: Name) => ({
    value: draft[name],
    onValue: (value: KindDraft[Name]): void => onDraft({ ...draft, [name]: value }),
  });
  return (
    <>
      <SelectField
        label="Kind"
        hint="The kind cannot be changed later."
        options={KINDS}
        {...bound("kind")}
      />
      {draft.kind === "capped" && (
        <>
          <TextField
            type="number"
            label="Maximum size in bytes"
            hint="The oldest documents are deleted when the collection exceeds this size."
            {...bound("size")}
          />
          <TextField type="number" label="Maximum documents" hint="Optional." {...bound("max")} />
        </>
      )}
      {draft.kind === "series" && (
        <>
          <TextField
            label="Time field"
            hint="Every point must have a date in this field."
            {...bound("timeField")}
          />
          <TextField
            label="Series field"
            hint="Optional. Identifies the series that a point belongs to, such as a sensor."
            {...bound("metaField")}
          />
          <SelectField
            label="Time between points of a series"
            options={GRANULARITIES}
            {...bound("granularity")}
          />
          <TextField
            type="number"
            label="Expire after, in seconds"
            hint="Optional. By default, points never expire."
            {...bound("expiry")}
          />
        </>
      )}
    </>
  );
}

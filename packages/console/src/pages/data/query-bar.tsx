import { type AnyDocument, entriesOf } from "@kvs/codec/internal";
import { type ComponentChildren, type VNode } from "preact";
import { useLayoutEffect, useMemo, useState } from "preact/hooks";
import { type CollectionName } from "../../api/documents.ts";
import { useFields } from "../../api/use-fields.ts";
import { changeQuery, useRoute } from "../../app/route.ts";
import { Button } from "../../ui/button.tsx";
import { ErrorNotice } from "../../ui/notice.tsx";
import { ValueEditor } from "../../ui/value-editor.tsx";
import { FILTER_OPERATORS } from "../../values/completions.ts";
import { BadValue, readObject } from "../../values/read-value.ts";

const PARTS = [
  { part: "filter", label: "Filter", placeholder: "such as {born: {$lt: 1900}}" },
  { part: "sort", label: "Sort", placeholder: "such as {born: -1}" },
  { part: "projection", label: "Projection", placeholder: "such as {name: 1}" },
] as const;

type Part = (typeof PARTS)[number]["part"];
type Texts = Readonly<Record<Part, string>>;

/** Members of the body of `find`, `count` or `explain`. Those that are empty are left out. */
export type Query = Readonly<Partial<Record<Part, AnyDocument>>>;

export interface UrlQuery {
  /** As they were typed. */
  readonly texts: Texts;
  /** Absent if a text cannot be read. */
  readonly query: Query | undefined;
  readonly error: BadValue | undefined;
}

/** The filter, sort and projection in the URL, which the tabs of a collection share. The result stays the same object while they do. */
export function useUrlQuery(): UrlQuery {
  const route = useRoute();
  const [filter = "", sort = "", projection = ""] = PARTS.map(({ part }) => route.query.get(part));
  return useMemo(() => readQuery({ filter, sort, projection }), [filter, sort, projection]);
}

function readQuery(texts: Texts): UrlQuery {
  const query: Partial<Record<Part, AnyDocument>> = {};
  for (const { part, label } of PARTS) {
    try {
      const value = readObject(texts[part]);
      if (entriesOf(value).length > 0) query[part] = value;
    } catch (error) {
      if (!(error instanceof BadValue)) throw error;
      return { texts, query: undefined, error: new BadValue(`${label}: ${error.message}`) };
    }
  }
  return { texts, query, error: undefined };
}

export interface QueryBarProps extends CollectionName {
  /** The text of its button. */
  readonly action: string;
  /** Called in place of a change of the URL, if that has this query already. */
  readonly onRepeat: () => void;
  /** Whether the editors and their sample wait, so that more urgent work comes first. */
  readonly isDeferred?: boolean;
  /** Further buttons. */
  readonly children?: ComponentChildren;
}

/** Edits the query in the URL, and shows why it cannot be read. */
export function QueryBar(props: QueryBarProps): VNode {
  const { action, onRepeat, isDeferred = false } = props;
  const { texts, error } = useUrlQuery();
  const [typed, setTyped] = useState(texts);
  const [hasOptions, setOptions] = useState(false);
  const fields = useFields(props, !isDeferred);
  useLayoutEffect(() => {
    setTyped(texts);
    if (texts.sort + texts.projection !== "") setOptions(true);
  }, [texts]);
  const submit = (next: Texts): void => {
    if (PARTS.every(({ part }) => next[part] === texts[part])) onRepeat();
    else changeQuery(next);
  };
  const editor = ({ part, label, placeholder }: (typeof PARTS)[number]): VNode => (
    <div key={part} class="query-part grow">
      <span aria-hidden="true">{label}</span>
      {isDeferred ? (
        <div class="editor single" />
      ) : (
        <ValueEditor
          isSingleLine
          label={label}
          placeholder={placeholder}
          value={typed[part]}
          fields={fields}
          operators={part === "filter" ? FILTER_OPERATORS : undefined}
          onValue={(text) => setTyped((old) => ({ ...old, [part]: text }))}
          onSubmit={(text) => submit({ ...typed, [part]: text })}
        />
      )}
    </div>
  );
  return (
    <div class="query-bar" role="search">
      <div class="row">
        {editor(PARTS[0])}
        <Button kind="primary" icon="search" onClick={() => submit(typed)}>
          {action}
        </Button>
        <Button
          icon={hasOptions ? "up" : "down"}
          aria-expanded={hasOptions}
          onClick={() => setOptions(!hasOptions)}
        >
          Options
        </Button>
        {props.children}
      </div>
      {hasOptions && <div class="row">{PARTS.slice(1).map(editor)}</div>}
      <ErrorNotice error={error} />
    </div>
  );
}

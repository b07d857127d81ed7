import type { CollectionDescription, RulesAdvice } from "@kvs/protocol";
import { type VNode } from "preact";
import { useState } from "preact/hooks";
import { isApiError } from "../../api/api-error.ts";
import { type Api } from "../../api/api.ts";
import {
  type CollectionName,
  collectionPath,
  exactAnswer,
  exactBody,
} from "../../api/documents.ts";
import { useAction } from "../../api/use-action.ts";
import { useFields } from "../../api/use-fields.ts";
import { useLoad } from "../../api/use-load.ts";
import { useReadOnly } from "../../api/use-read-only.ts";
import { removeDefinition, saveDraft, useKeptDraft } from "../../app/kept-draft.ts";
import { Button } from "../../ui/button.tsx";
import { Confirmation } from "../../ui/dialog.tsx";
import { DraftConflict } from "../../ui/draft-conflict.tsx";
import { Loaded } from "../../ui/loaded.tsx";
import { ErrorNotice, Notice } from "../../ui/notice.tsx";
import { Section } from "../../ui/page.tsx";
import { ValueEditor } from "../../ui/value-editor.tsx";
import { FILTER_OPERATORS } from "../../values/completions.ts";
import { printValue } from "../../values/print-value.ts";
import { readValue } from "../../values/read-value.ts";
import { SuggestedIndex } from "../queries/suggested-index.tsx";

const EXAMPLE = printValue({ read: { owner: "$$user.sub" }, write: { owner: "$$user.sub" } });

/** Edits the rules of a collection, and shows the advice on the stored ones. */
export function RulesTab(name: CollectionName): VNode {
  const load = useLoad((api, signal) => loadRules(api, name, signal), []);
  return (
    <Loaded load={load}>
      {(stored) => (
        <>
          <RulesForm name={name} stored={stored} onChange={load.refresh} />
          {stored.text !== undefined && <Advice name={name} text={stored.text} />}
        </>
      )}
    </Loaded>
  );
}

interface StoredRules {
  /** Absent if there are none. */
  readonly text?: string;
  readonly tag?: string | undefined;
  readonly isDeclared: boolean;
}

async function loadRules(
  api: Api,
  name: CollectionName,
  signal?: AbortSignal,
): Promise<StoredRules> {
  const path = collectionPath(name);
  try {
    const { rules, declared } = await api.get<CollectionDescription>(path, { signal });
    const isDeclared = declared?.hasRules === true;
    if (rules === undefined) return { isDeclared };
    // The description does not keep the types of numbers.
    const { value, tag } = await api.call("GET", `${path}/rules`, {
      ...exactAnswer(),
      signal,
    });
    return { text: printValue(value), tag, isDeclared };
  } catch (error) {
    if (isApiError(error, "HTTP_NOT_FOUND")) return { isDeclared: false };
    throw error;
  }
}

interface FormProps {
  readonly name: CollectionName;
  readonly stored: StoredRules;
  /** Resolves when the stored rules have been loaded again. */
  readonly onChange: () => Promise<void>;
}

function RulesForm({ name, stored, onChange }: FormProps): VNode {
  const path = `${collectionPath(name)}/rules`;
  const draft = useKeptDraft(path, `the rules of ${name.collection}`, {
    value: stored.text ?? EXAMPLE,
    tag: stored.tag,
  });
  const text = draft.value;
  const isReadOnly = useReadOnly(name);
  /** The rules that the user is asked about. */
  const [removed, setRemoved] = useState<StoredRules>();
  const fields = useFields(name, true);
  const save = useAction(async (api, typed: string) => {
    draft.change(typed);
    await saveDraft(draft, onChange, (headers) =>
      api.put(path, { body: exactBody(readValue(typed)), headers }),
    );
  });
  return (
    <div class="stack">
      <Notice>{stateOf(stored, text)}</Notice>
      <ValueEditor
        label="Rules"
        value={text}
        fields={fields}
        operators={FILTER_OPERATORS}
        onValue={draft.change}
        onSubmit={save.run}
      />
      <small>
        <code>read</code> and <code>write</code> are filters. <code>insert</code>,{" "}
        <code>update</code> and <code>delete</code> each override <code>write</code>, and can be{" "}
        <code>false</code>. <code>fixed</code> lists the paths that updates cannot change and that
        inserts can set only if their rule tests them, and <code>let</code> looks up values in other
        collections.
      </small>
      <DraftConflict noun="rules" draft={draft} storedText={stored.text ?? ""} />
      <ErrorNotice error={save.error} />
      <div class="row">
        <Button
          kind="primary"
          isBusy={save.isBusy}
          disabled={stored.isDeclared || isReadOnly}
          onClick={() => save.run(text)}
        >
          Save rules
        </Button>
        {draft.isEdited && <Button onClick={draft.discard}>Discard changes</Button>}
        {stored.text !== undefined && !isReadOnly && (
          <Button onClick={() => setRemoved(stored)}>Remove rules</Button>
        )}
      </div>
      {removed && (
        <Confirmation
          title="Remove the rules"
          action="Remove"
          onSubmit={(api) => removeDefinition(api, path, removed.tag, onChange).then(draft.discard)}
          onClose={() => setRemoved(undefined)}
        >
          Ruled callers, such as web pages, will lose all access to {name.collection}.
        </Confirmation>
      )}
    </div>
  );
}

function stateOf({ text, isDeclared }: StoredRules, typed: string): string {
  const origin = isDeclared
    ? " The rules are declared in your application's definition. Change them there, and add a migration."
    : "";
  if (text === undefined)
    return `This collection has no rules, so ruled callers cannot access it. The editor shows an example.${origin}`;
  return `${typed === text ? "These rules are in force." : "Your changes are not saved."}${origin}`;
}

function Advice({ name, text }: { readonly name: CollectionName; readonly text: string }): VNode {
  const load = useLoad(
    (api, signal) => api.get<RulesAdvice>(`${collectionPath(name)}/rules/advice`, { signal }),
    [text],
  );
  return (
    <Section title="Advice">
      <Loaded load={load}>
        {({ suggestedIndexes, warnings }) => (
          <>
            {warnings.map((warning) => (
              <Notice key={warning} kind="warning">
                Warning: {warning}.
              </Notice>
            ))}
            {suggestedIndexes.map(({ collection, key }) => (
              <div key={JSON.stringify([collection, key])} class="card stack">
                <span>
                  The rules need an index on <strong>{collection}</strong>.
                </span>
                <SuggestedIndex
                  name={{ ...name, collection }}
                  advice={{ suggestedIndex: key }}
                  onBuilt={load.reload}
                />
              </div>
            ))}
            {suggestedIndexes.length === 0 && (
              <p class="muted">The rules need no additional index.</p>
            )}
          </>
        )}
      </Loaded>
    </Section>
  );
}

import { type DocumentValue } from "@kvs/codec";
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
import { Button } from "../../ui/button.tsx";
import { Confirmation } from "../../ui/dialog.tsx";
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
          <RulesForm key={stored.text} name={name} stored={stored} onChange={load.reload} />
          {stored.text !== undefined && <Advice name={name} text={stored.text} />}
        </>
      )}
    </Loaded>
  );
}

interface StoredRules {
  /** Absent if there are none. */
  readonly text?: string;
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
    const exact = await api.get<DocumentValue>(`${path}/rules`, { ...exactAnswer(), signal });
    return { text: printValue(exact), isDeclared };
  } catch (error) {
    if (isApiError(error, "HTTP_NOT_FOUND")) return { isDeclared: false };
    throw error;
  }
}

interface FormProps {
  readonly name: CollectionName;
  readonly stored: StoredRules;
  readonly onChange: () => void;
}

function RulesForm({ name, stored, onChange }: FormProps): VNode {
  const path = `${collectionPath(name)}/rules`;
  const [text, setText] = useState(stored.text ?? EXAMPLE);
  const [isRemoving, setRemoving] = useState(false);
  const fields = useFields(name, true);
  const save = useAction(async (api, typed: string) => {
    const rules = readValue(typed);
    // A tab that was left open must not put back rules that have been narrowed since.
    if ((await loadRules(api, name)).text !== stored.text)
      throw new Error(
        "the stored rules have changed since you loaded them; copy your text, and reload the page",
      );
    await api.put(path, { body: exactBody(rules) });
    setText(printValue(rules));
    onChange();
  });
  return (
    <div class="stack">
      <Notice>{stateOf(stored, text)}</Notice>
      <ValueEditor
        label="Rules"
        value={text}
        fields={fields}
        operators={FILTER_OPERATORS}
        onValue={setText}
        onSubmit={save.run}
      />
      <small>
        <code>read</code> and <code>write</code> are filters. <code>insert</code>,{" "}
        <code>update</code> and <code>delete</code> each override <code>write</code>, and can be{" "}
        <code>false</code>. <code>fixed</code> lists the paths that updates cannot change and that
        inserts can set only if their rule tests them, and <code>let</code> looks up values in other
        collections.
      </small>
      <ErrorNotice error={save.error} />
      <div class="row">
        <Button
          kind="primary"
          isBusy={save.isBusy}
          disabled={stored.isDeclared}
          onClick={() => save.run(text)}
        >
          Save rules
        </Button>
        {stored.text !== undefined && (
          <Button onClick={() => setRemoving(true)}>Remove rules</Button>
        )}
      </div>
      {isRemoving && (
        <Confirmation
          title="Remove the rules"
          action="Remove"
          onSubmit={(api) => api.delete(path).then(onChange)}
          onClose={() => setRemoving(false)}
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

import { type AnyDocument, type DocumentValue, memberOf } from "@kvs/codec/internal";
import type { RuleVerdict, RulesExplanation } from "@kvs/protocol";
import { type VNode } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import {
  type CollectionName,
  collectionPath,
  exactAnswer,
  exactBody,
} from "../../api/documents.ts";
import { useApi } from "../../api/session.ts";
import { useAction } from "../../api/use-action.ts";
import { useLoad } from "../../api/use-load.ts";
import { hasKeptDraft } from "../../app/kept-draft.ts";
import { changeQuery, useRoute } from "../../app/route.ts";
import { Button } from "../../ui/button.tsx";
import { Dialog } from "../../ui/dialog.tsx";
import { EmptyState } from "../../ui/empty-state.tsx";
import { Loaded } from "../../ui/loaded.tsx";
import { ErrorNotice, Notice } from "../../ui/notice.tsx";
import { ValueEditor } from "../../ui/value-editor.tsx";
import { ValueTree } from "../../ui/value-tree.tsx";
import { preview } from "../../values/print-value.ts";
import { readObject, readValue } from "../../values/read-value.ts";
import { DocumentTable } from "../data/document-table.tsx";
import { useResult } from "../data/documents-tab.tsx";
import { countText } from "../data/documents-toolbar.tsx";
import { QueryBar, useUrlQuery } from "../data/query-bar.tsx";

/** Shows a collection under its rules, for the claims in the URL. It writes nothing. */
export function ViewAsTab(name: CollectionName): VNode {
  const text = useRoute().query.get("as") ?? "";
  const [round, setRound] = useState(0);
  const load = useLoad(async () => readObject(text), [text, round]);
  const show = (as: string): void => (as === text ? setRound(round + 1) : changeQuery({ as }));
  const hasDraft = hasKeptDraft(useApi(), `${collectionPath(name)}/rules`);
  return (
    <>
      <Notice kind={hasDraft ? "warning" : "info"}>
        This tab applies the saved rules.
        {hasDraft && " Your changes on the Rules tab are kept, but not saved yet."}
      </Notice>
      <ValueBar label="Claims" example='{sub: "ada"}' action="View" value={text} onSubmit={show} />
      {text === "" ? (
        <EmptyState icon="search" title="See what a user sees">
          Enter the claims from the user's token. For a KVS account, enter its name as the "sub"
          claim.
        </EmptyState>
      ) : (
        <Loaded load={load}>{(claims) => <Visible name={name} claims={claims} />}</Loaded>
      )}
    </>
  );
}

interface ViewProps {
  readonly name: CollectionName;
  readonly claims: AnyDocument;
}

function Visible({ name, claims }: ViewProps): VNode {
  const { query, texts } = useUrlQuery();
  const result = useResult(name, query, { as: exactBody(claims) });
  const [id, setId] = useState<DocumentValue>();
  return (
    <>
      <QueryBar {...name} action="Find" onRepeat={() => result?.documents.refresh()} />
      <ValueBar
        label="Id"
        example='"plan", to learn why it is hidden'
        action="Explain"
        value=""
        onSubmit={(typed) => setId(readValue(typed))}
      />
      {result !== undefined && (
        <>
          <span role="status" class="result-count">
            {countText(result.documents)}
          </span>
          <ErrorNotice error={result.documents.error} />
          {result.documents.rowCount > 0 && (
            <DocumentTable
              key={JSON.stringify(texts)}
              documents={result.documents}
              columns={result.columns}
              sort={result.query.sort}
              onOpen={({ value }) => setId(memberOf(value, "_id"))}
            />
          )}
        </>
      )}
      {id !== undefined && (
        <Dialog isWide title={`Rules for ${preview(id, 60)}`} onClose={() => setId(undefined)}>
          <Verdicts name={name} claims={claims} id={id} />
        </Dialog>
      )}
    </>
  );
}

function Verdicts({ name, claims, id }: ViewProps & { readonly id: DocumentValue }): VNode {
  const body = exactBody({ id, claims });
  const load = useLoad(
    (api, signal) =>
      api.post(`${collectionPath(name)}/rules/explain`, {
        ...exactAnswer<RulesExplanation>(),
        body,
        signal,
      }),
    [body],
  );
  return (
    <Loaded load={load}>
      {(explanation) => (
        <>
          {!explanation.exists && (
            <Notice>
              No document has this id. Whether the user may insert one depends on its fields.
            </Notice>
          )}
          {verdictsOf(explanation).map(([use, { isAllowed, reason }]) => (
            <Notice key={use} kind={isAllowed ? "success" : "warning"}>
              {isAllowed ? `The user may ${use}.` : `The user may not ${use}: ${reason}.`}
            </Notice>
          ))}
          {explanation.variables.length > 0 && (
            <ValueTree
              label="Claims and lookups"
              value={
                new Map(
                  explanation.variables.map((each) => [each.name, each.value as DocumentValue]),
                )
              }
              openLevels={1}
            />
          )}
        </>
      )}
    </Loaded>
  );
}

/** The verdicts on single operations replace the one on `write`, if the rules have any. */
function verdictsOf(explanation: RulesExplanation): [string, RuleVerdict][] {
  if (!explanation.exists) return [];
  const writes = explanation.update
    ? (["insert", "update", "delete"] as const)
    : ["write" as const];
  return (["read", ...writes] as const).map((use) => [
    use === "insert" ? "insert a document like it" : `${use} it`,
    explanation[use]!,
  ]);
}

interface ValueBarProps {
  readonly label: string;
  readonly example: string;
  readonly action: string;
  readonly value: string;
  /** The bar shows what this throws. */
  readonly onSubmit: (text: string) => void;
}

function ValueBar({ label, example, action, value, onSubmit }: ValueBarProps): VNode {
  const [typed, setTyped] = useState(value);
  useLayoutEffect(() => setTyped(value), [value]);
  const submit = useAction(async (_api, text: string) => onSubmit(text));
  return (
    <div class="query-bar">
      <div class="row">
        <div class="query-part grow">
          <span aria-hidden="true">{label}</span>
          <ValueEditor
            isSingleLine
            label={label}
            placeholder={`such as ${example}`}
            value={typed}
            onValue={setTyped}
            onSubmit={submit.run}
          />
        </div>
        <Button onClick={() => submit.run(typed)}>{action}</Button>
      </div>
      <ErrorNotice error={submit.error} />
    </div>
  );
}

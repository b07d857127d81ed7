import { type VNode } from "preact";
import { useState } from "preact/hooks";
import { type CollectionName, collectionPath } from "../../api/documents.ts";
import { useAction } from "../../api/use-action.ts";
import { useLoad } from "../../api/use-load.ts";
import { useReadOnly } from "../../api/use-read-only.ts";
import { removeDefinition, saveDraft, useKeptDraft } from "../../app/kept-draft.ts";
import { Button } from "../../ui/button.tsx";
import { Confirmation } from "../../ui/dialog.tsx";
import { DraftConflict } from "../../ui/draft-conflict.tsx";
import { SelectField } from "../../ui/field.tsx";
import { formatCount } from "../../ui/format.ts";
import { Loaded } from "../../ui/loaded.tsx";
import { ErrorNotice, Notice } from "../../ui/notice.tsx";
import { Section } from "../../ui/page.tsx";
import { ValueEditor } from "../../ui/value-editor.tsx";
import { preview, printValue } from "../../values/print-value.ts";
import { type Summary, draftSchema } from "./field-summary.ts";
import {
  type Report,
  type SchemaDraft,
  type StoredSchema,
  checkSchema,
  hrefOfMatches,
  loadSchema,
  saveSchema,
} from "./stored-schema.ts";

const LEVELS = [
  { value: "strict", title: "All documents" },
  { value: "moderate", title: "New and valid documents" },
] as const;
const ACTIONS = [
  { value: "error", title: "Fails" },
  { value: "warn", title: "Is only logged" },
] as const;
const KEYWORDS =
  "bsonType type required properties additionalProperties items enum const minimum maximum minLength maxLength pattern format minItems maxItems uniqueItems anyOf allOf oneOf not".split(
    " ",
  );

interface SectionProps {
  readonly name: CollectionName;
  readonly summary: Summary | undefined;
}

/** Shows the schema of a collection, and edits it unless a definition has declared it. */
export function SchemaSection({ name, summary }: SectionProps): VNode {
  const load = useLoad((api, signal) => loadSchema(api, name, signal), []);
  return (
    <Section title="Schema" description="The JSON Schema that writes must satisfy.">
      <Loaded load={load}>
        {(stored) => (
          <>
            {stored.declared === undefined ? (
              <SchemaForm name={name} summary={summary} stored={stored} onChange={load.refresh} />
            ) : (
              <DeclaredSchema name={name} stored={stored} />
            )}
            {stored.validator !== undefined && (
              <>
                <p>The collection also has a validator:</p>
                <ReadOnly label="Validator" text={stored.validator} />
              </>
            )}
          </>
        )}
      </Loaded>
    </Section>
  );
}

interface FormProps extends SectionProps {
  readonly stored: StoredSchema;
  /** Resolves when the stored schema has been loaded again. */
  readonly onChange: () => Promise<void>;
}

function SchemaForm(props: FormProps): VNode {
  const { name, summary, stored, onChange } = props;
  const { text: storedText, validationLevel, validationAction, tag } = stored;
  const kept = useKeptDraft<SchemaDraft>(
    `${collectionPath(name)}/schema`,
    `the schema of ${name.collection}`,
    {
      value: { text: storedText, validationLevel, validationAction },
      tag,
    },
  );
  const draft = kept.value;
  const change = (changes: Partial<SchemaDraft>): void => kept.change({ ...draft, ...changes });
  const isReadOnly = useReadOnly(name);
  const [report, setReport] = useState<Report>();
  const send = useAction(async (api, action: "check" | "save", text: string) => {
    setReport(undefined);
    if (action === "check") return setReport(await checkSchema(api, name, text));
    return saveDraft(kept, onChange, (headers) =>
      saveSchema(api, name, { ...draft, text }, headers).then(setReport),
    );
  });
  const isEmpty = draft.text.trim() === "";
  return (
    <>
      <Notice>{stateOf(stored, kept.isEdited)}</Notice>
      <ValueEditor
        label="Schema"
        placeholder='such as {required: ["name"]}'
        value={draft.text}
        operators={KEYWORDS}
        onValue={(text) => change({ text })}
        onSubmit={(text) => send.run("check", text)}
      />
      <Enforcement draft={draft} onChange={change} />
      <DraftConflict noun="schema" draft={kept} storedText={storedText} />
      <div class="row">
        <Button
          kind="primary"
          disabled={isEmpty || isReadOnly}
          onClick={() => send.run("save", draft.text)}
        >
          Save schema
        </Button>
        <Button
          disabled={isEmpty}
          isBusy={send.isBusy}
          onClick={() => send.run("check", draft.text)}
        >
          Check documents
        </Button>
        {kept.isEdited && <Button onClick={kept.discard}>Discard changes</Button>}
        {storedText !== "" && !isReadOnly && <Removal {...props} onRemoved={kept.discard} />}
        {isEmpty && summary !== undefined && (
          <Button onClick={() => change({ text: printValue(draftSchema(summary)) })}>
            Draft from the fields
          </Button>
        )}
      </div>
      <ErrorNotice error={send.error} />
      {report && !isEmpty && <Violations name={name} report={report} />}
    </>
  );
}

function stateOf(stored: StoredSchema, isEdited: boolean): string {
  if (isEdited) return "Your changes are not saved.";
  if (stored.text === "") return "This collection has no schema.";
  return "This schema is in force. It is replaced if an application opens the collection with a different schema.";
}

/** Without `onChange`, the choices cannot be changed. */
function Enforcement(props: {
  draft: SchemaDraft;
  onChange?: (changes: Partial<SchemaDraft>) => void;
}): VNode {
  const { draft, onChange } = props;
  return (
    <div class="row">
      <SelectField
        label="Applies to"
        options={LEVELS}
        disabled={onChange === undefined}
        value={draft.validationLevel}
        onValue={(validationLevel) => onChange?.({ validationLevel })}
      />
      <SelectField
        label="An invalid write"
        options={ACTIONS}
        disabled={onChange === undefined}
        value={draft.validationAction}
        onValue={(validationAction) => onChange?.({ validationAction })}
      />
    </div>
  );
}

function Removal({
  name,
  stored,
  onChange,
  onRemoved,
}: FormProps & { onRemoved: () => void }): VNode {
  /** The schema that the user is asked about. */
  const [removed, setRemoved] = useState<StoredSchema>();
  return (
    <>
      <Button onClick={() => setRemoved(stored)}>Remove schema</Button>
      {removed && (
        <Confirmation
          title="Remove the schema"
          action="Remove"
          onClose={() => setRemoved(undefined)}
          onSubmit={(api) =>
            removeDefinition(api, `${collectionPath(name)}/schema`, removed.tag, onChange).then(
              onRemoved,
            )
          }
        >
          Writes to {name.collection} will no longer be checked against the schema. Existing
          documents are not changed.
        </Confirmation>
      )}
    </>
  );
}

function DeclaredSchema({ name, stored }: Pick<FormProps, "name" | "stored">): VNode {
  const { revision, isMigrating } = stored.declared!;
  const [report, setReport] = useState<Report>();
  const check = useAction(async (api) => setReport(await checkSchema(api, name, stored.text)));
  return (
    <>
      <Notice>
        Revision {revision} of your application's definition declares this collection
        {stored.text === "" && " without a schema"}. To change the schema, edit the definition and
        add a migration.
        {isMigrating && " The migrations of this revision have not finished."}
      </Notice>
      {stored.text !== "" && (
        <>
          <ReadOnly label="Declared schema" text={stored.text} />
          <Enforcement draft={stored} />
          <div class="row">
            <Button isBusy={check.isBusy} onClick={() => check.run()}>
              Check documents
            </Button>
          </div>
        </>
      )}
      <ErrorNotice error={check.error} />
      {report && <Violations name={name} report={report} />}
    </>
  );
}

function ReadOnly({ label, text }: { label: string; text: string }): VNode {
  return (
    <pre class="card schema-text" role="group" aria-label={label} tabIndex={0}>
      {text}
    </pre>
  );
}

function Violations({ name, report }: { name: CollectionName; report: Report }): VNode {
  const { checkedCount, invalidCount, violations } = report;
  return (
    <>
      <Notice kind={invalidCount === 0 ? "success" : "warning"}>
        The last check found {formatCount(invalidCount)} invalid{" "}
        {invalidCount === 1 ? "document" : "documents"} among {formatCount(checkedCount)}.
        {violations.length < invalidCount && ` Showing the first ${violations.length}.`}
      </Notice>
      {violations.length > 0 && (
        <ul class="card schema-violations" aria-label="Invalid documents">
          {violations.map(({ id, message }, at) => (
            <li key={at}>
              <a class="mono" href={hrefOfMatches(name, { _id: id })}>
                _id: {preview(id, 60)}
              </a>
              <span>{message}</span>
            </li>
          ))}
        </ul>
      )}
    </>
  );
}

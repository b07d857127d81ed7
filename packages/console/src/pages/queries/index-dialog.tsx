import { entriesOf } from "@kvs/codec/internal";
import { type ComponentChildren, type VNode } from "preact";
import { useState } from "preact/hooks";
import { type Api } from "../../api/api.ts";
import { type CollectionName } from "../../api/documents.ts";
import { useFields } from "../../api/use-fields.ts";
import { FormDialog } from "../../ui/dialog.tsx";
import { CheckField, TextField } from "../../ui/field.tsx";
import { ValueEditor } from "../../ui/value-editor.tsx";
import { FILTER_OPERATORS } from "../../values/completions.ts";
import { readObject } from "../../values/read-value.ts";
import { createIndex } from "./index-builds.ts";
import { BuildProgress } from "./suggested-index.tsx";

interface IndexDialogProps {
  readonly name: CollectionName;
  /** Is told the name of an index whose build goes on after the dialog. */
  readonly onBuilding: (index: string) => void;
  readonly onClose: () => void;
}

export function IndexDialog({ name, onBuilding, onClose }: IndexDialogProps): VNode {
  const fields = useFields(name);
  const [key, setKey] = useState("");
  const [indexName, setIndexName] = useState("");
  const [isUnique, setUnique] = useState(false);
  const [options, setOptions] = useState("");
  const [isBusy, setBusy] = useState(false);
  const submit = async (api: Api): Promise<void> => {
    const definition = {
      ...Object.fromEntries(entriesOf(readObject(options))),
      key: readObject(key),
      ...(indexName.trim() !== "" && { name: indexName.trim() }),
      ...(isUnique && { unique: true }),
    };
    setBusy(true);
    const made = await createIndex(api, name, definition).finally(() => setBusy(false));
    if (made.state === "building") onBuilding(made.name);
  };
  return (
    <FormDialog
      title="Create an index"
      action="Create"
      canSubmit={key.trim() !== ""}
      onSubmit={submit}
      onClose={onClose}
    >
      <EditorField
        autofocus
        label="Fields"
        placeholder="{city: 1, born: -1}"
        fields={fields}
        value={key}
        onValue={setKey}
      >
        List equality fields first, then sort fields, then a range field. Use 1 for ascending, -1
        for descending, "text" for text search, and "2dsphere" or "2d" for locations.
      </EditorField>
      <TextField
        label="Name"
        hint="Optional. By default, it is generated from the fields."
        value={indexName}
        onValue={setIndexName}
      />
      <CheckField
        label="Unique"
        hint="No two documents may have the same values."
        value={isUnique}
        onValue={setUnique}
      />
      <EditorField
        label="Other options"
        placeholder="{expireAfterSeconds: 3600}"
        operators={FILTER_OPERATORS}
        value={options}
        onValue={setOptions}
      >
        Optional: sparse, partialFilter, expireAfterSeconds, collation, hidden, weights, min, max.
      </EditorField>
      {isBusy && <BuildProgress {...name} />}
    </FormDialog>
  );
}

/** An editor that looks like a `TextField`. Its children are the hint. */
function EditorField(
  props: Parameters<typeof ValueEditor>[0] & { readonly children: ComponentChildren },
): VNode {
  const { children, ...editor } = props;
  return (
    <div class="field">
      <span class="editor-label" aria-hidden="true">
        {editor.label}
      </span>
      <ValueEditor isSingleLine {...editor} />
      <small>{children}</small>
    </div>
  );
}

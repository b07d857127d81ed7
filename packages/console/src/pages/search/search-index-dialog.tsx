import { type VNode } from "preact";
import { useState } from "preact/hooks";
import { type Api } from "../../api/api.ts";
import { type CollectionName } from "../../api/documents.ts";
import { FormDialog } from "../../ui/dialog.tsx";
import { SelectField, TextField } from "../../ui/field.tsx";
import { createIndex } from "../queries/index-builds.ts";
import { BuildProgress } from "../queries/suggested-index.tsx";
import { firstValue } from "./search-requests.ts";
import { dimensionsOf } from "./search.ts";

const KINDS = [
  { value: "search", title: "Words" },
  { value: "vector", title: "Vectors" },
] as const;
const LANGUAGES = [
  { value: "", title: "none" },
  ...(
    "cjk danish dutch english finnish french german hungarian italian norwegian portuguese romanian russian spanish " +
    "swedish turkish"
  ).split(" "),
];
const SIMILARITIES = ["cosine", "dotProduct", "euclidean"];

interface Form {
  readonly kind: (typeof KINDS)[number]["value"];
  readonly fields: string;
  readonly language: string;
  readonly dimensions: string;
  readonly similarity: string;
  readonly name: string;
}

const EMPTY: Form = {
  kind: "search",
  fields: "",
  language: "",
  dimensions: "",
  similarity: "cosine",
  name: "",
};

interface SearchIndexDialogProps {
  readonly name: CollectionName;
  /** Is told the name of an index whose build goes on after the dialog. */
  readonly onBuilding: (index: string) => void;
  readonly onClose: () => void;
}

export function SearchIndexDialog({ name, onBuilding, onClose }: SearchIndexDialogProps): VNode {
  const [form, setForm] = useState(EMPTY);
  const [isBusy, setBusy] = useState(false);
  const bound = <Part extends keyof Form>(part: Part) => ({
    value: form[part],
    onValue: (value: Form[Part]) => setForm((old) => ({ ...old, [part]: value })),
  });
  const submit = async (api: Api): Promise<void> => {
    const definition =
      form.kind === "search" ? wordsIndex(form) : await vectorIndex(api, name, form);
    const named = { ...definition, name: form.name.trim() || undefined };
    setBusy(true);
    const made = await createIndex(api, name, named).finally(() => setBusy(false));
    if (made.state === "building") onBuilding(made.name);
  };
  return (
    <FormDialog
      title="Create a search index"
      action="Create"
      canSubmit={form.kind === "search" || form.fields.trim() !== ""}
      onSubmit={submit}
      onClose={onClose}
    >
      <SelectField label="Search by" options={KINDS} {...bound("kind")} />
      {form.kind === "search" ? (
        <>
          <TextField
            label="Fields"
            placeholder="title, body"
            hint="Optional. By default, all strings in a document are searched."
            {...bound("fields")}
          />
          <SelectField
            label="Language"
            options={LANGUAGES}
            hint="With a language, searches also match other forms of a word. Use cjk for Chinese, Japanese and Korean."
            {...bound("language")}
          />
        </>
      ) : (
        <>
          <TextField label="Field" placeholder="embedding" {...bound("fields")} />
          <TextField
            label="Dimensions"
            type="number"
            hint="Optional. By default, the length of the first stored vector."
            {...bound("dimensions")}
          />
          <SelectField label="Similarity" options={SIMILARITIES} {...bound("similarity")} />
        </>
      )}
      <TextField
        label="Name"
        hint="Optional. By default, it is generated from the fields."
        {...bound("name")}
      />
      {isBusy && <BuildProgress {...name} />}
    </FormDialog>
  );
}

function wordsIndex({ fields, language }: Form): object {
  const paths = fields
    .split(",")
    .map((path) => path.trim())
    .filter(Boolean);
  const key = new Map((paths.length > 0 ? paths : ["$**"]).map((path) => [path, "search"]));
  return { key, language: language || undefined };
}

async function vectorIndex(api: Api, name: CollectionName, form: Form): Promise<object> {
  const path = form.fields.trim();
  const asker = { api, name, signal: new AbortController().signal };
  const dimensions =
    form.dimensions === ""
      ? dimensionsOf(await firstValue(asker, path, { [path]: { $type: ["array", "binData"] } }))
      : Number(form.dimensions);
  if (dimensions !== undefined)
    return { key: { [path]: "vector" }, dimensions, similarity: form.similarity };
  throw new Error(`no document has a vector in ${path}; check the field, or enter the dimensions`);
}

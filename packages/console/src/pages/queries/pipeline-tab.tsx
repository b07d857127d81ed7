import { type AnyDocument } from "@kvs/codec";
import { type VNode } from "preact";
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { type CollectionName } from "../../api/documents.ts";
import { useFields } from "../../api/use-fields.ts";
import { changeQuery, hrefOf, useRoute } from "../../app/route.ts";
import { Button } from "../../ui/button.tsx";
import { EmptyState } from "../../ui/empty-state.tsx";
import { CheckField } from "../../ui/field.tsx";
import { Notice } from "../../ui/notice.tsx";
import { Section } from "../../ui/page.tsx";
import { type Fields, fieldsOf } from "../../values/completions.ts";
import { type DialogKind, PipelineDialog } from "./pipeline-dialogs.tsx";
import { PipelineDocuments, PipelinePlan } from "./pipeline-result.tsx";
import { StageCard } from "./stage-card.tsx";
import {
  type Reading,
  type Stage,
  appended,
  decodeStages,
  encodeStages,
  moved,
  readPipeline,
} from "./stages.ts";
import { type Previews, usePreviews } from "./use-previews.ts";

/** After this pause in typing, the previews and the URL follow. */
const TYPING_MS = 400;

type Result =
  | { readonly type: "documents" | "plan"; readonly pipeline: readonly AnyDocument[] }
  | { readonly type: "written"; readonly target: string };

/** Another collection gets a builder of its own, so that no preview is left from the last one. */
export function PipelineTab(name: CollectionName): VNode {
  return <Builder key={JSON.stringify([name.database, name.collection])} {...name} />;
}

function Builder(name: CollectionName): VNode {
  const { stages, settled, setStages } = useStages();
  const typed = useMemo(() => readPipeline(stages), [stages]);
  const [dialog, setDialog] = useState<DialogKind>();
  const [result, setResult] = useState<Result>();
  const [hasPreviews, setPreviews] = useState(true);
  const { pipeline, writer } = typed;
  const show = (type: "documents" | "plan"): void => setResult({ type, pipeline: [...pipeline!] });
  const isUsable = pipeline !== undefined && pipeline.length > 0;
  return (
    <>
      <div class="row">
        <Button
          kind="primary"
          icon="play"
          disabled={!isUsable}
          onClick={() => (writer ? setDialog("write") : show("documents"))}
        >
          Run
        </Button>
        <Button disabled={!isUsable} onClick={() => show("plan")}>
          Explain
        </Button>
        <Button
          icon="download"
          disabled={!isUsable || writer !== undefined}
          onClick={() => setDialog("export")}
        >
          Export
        </Button>
        <div class="preview-switch">
          <CheckField label="Preview each stage" value={hasPreviews} onValue={setPreviews} />
        </div>
        <TextButtons isUsable={isUsable} onDialog={setDialog} />
      </div>
      {result && <ResultView name={name} result={result} onClose={() => setResult(undefined)} />}
      <div class="stack" hidden={result !== undefined && result.type !== "written"}>
        <StageList
          name={name}
          stages={stages}
          settled={settled}
          hasPreviews={hasPreviews}
          onStages={setStages}
          onStop={() => setPreviews(false)}
        />
      </div>
      {dialog && (
        <PipelineDialog
          kind={dialog}
          name={name}
          read={typed}
          onPaste={(pasted) => {
            setStages(pasted);
            setResult(undefined);
          }}
          onWritten={(target) => setResult({ type: "written", target })}
          onClose={() => setDialog(undefined)}
        />
      )}
    </>
  );
}

/** The buttons that take or give the pipeline as text. */
function TextButtons({
  isUsable,
  onDialog,
}: {
  isUsable: boolean;
  onDialog: (kind: DialogKind) => void;
}): VNode {
  return (
    <div class="row">
      <Button icon="upload" onClick={() => onDialog("paste")}>
        Paste
      </Button>
      <Button icon="copy" disabled={!isUsable} onClick={() => onDialog("copy")}>
        Copy
      </Button>
      <Button disabled={!isUsable} onClick={() => onDialog("code")}>
        Copy as TypeScript
      </Button>
    </div>
  );
}

/** `stages` are as they are typed. `settled` are those of the last pause, which the URL has, too. */
function useStages(): {
  readonly stages: readonly Stage[];
  readonly settled: readonly Stage[];
  readonly setStages: (
    change: readonly Stage[] | ((old: readonly Stage[]) => readonly Stage[]),
  ) => void;
} {
  const inUrl = useRoute().query.get("pipeline") ?? "";
  const [stages, setStages] = useState<readonly Stage[]>(() => decodeStages(inUrl));
  const [settled, setSettled] = useState(stages);
  const written = useRef(inUrl);
  useLayoutEffect(() => {
    if (inUrl !== written.current) setStages(decodeStages(inUrl)); // by Back, or by a link
  }, [inUrl]);
  useLayoutEffect(() => {
    const timer = setTimeout(() => {
      setSettled(stages);
      written.current = encodeStages(stages);
      changeQuery({ pipeline: written.current }, { isReplacing: true });
    }, TYPING_MS);
    return () => clearTimeout(timer);
  }, [stages]);
  return { stages, settled, setStages };
}

interface StageListProps {
  readonly name: CollectionName;
  readonly stages: readonly Stage[];
  readonly settled: readonly Stage[];
  readonly hasPreviews: boolean;
  readonly onStages: (change: (old: readonly Stage[]) => readonly Stage[]) => void;
  readonly onStop: () => void;
}

function StageList({
  name,
  stages,
  settled,
  hasPreviews,
  onStages,
  onStop,
}: StageListProps): VNode {
  const { readings } = useMemo(() => readPipeline(settled), [settled]);
  const previews = usePreviews(name, readings, hasPreviews);
  const ofCollection = useFields(name);
  useEffect(() => (hasPreviews ? previews.clear : undefined), [hasPreviews]);
  return (
    <>
      {stages.length === 0 && (
        <EmptyState icon="list" title="The pipeline has no stages">
          Each stage filters, groups or reshapes the documents, and shows its output. Add one, or
          paste a pipeline.
        </EmptyState>
      )}
      {stages.map((stage, at) => {
        const position = settled.findIndex(({ id }) => id === stage.id);
        return (
          <StageCard
            key={stage.id}
            stage={stage}
            at={at}
            count={stages.length}
            reading={readings[position]}
            previews={previews}
            fields={
              inputFields(readings.slice(0, position < 0 ? undefined : position), previews) ??
              ofCollection
            }
            onChange={(change) =>
              onStages((old) =>
                old.map((each) => (each.id === stage.id ? { ...each, ...change } : each)),
              )
            }
            onMove={(to) => onStages((old) => moved(old, at, to))}
            onRemove={() => onStages((old) => old.filter(({ id }) => id !== stage.id))}
            onStop={onStop}
          />
        );
      })}
      <div class="row">
        <Button icon="plus" onClick={() => onStages(appended)}>
          Add stage
        </Button>
      </div>
    </>
  );
}

/** The fields in the output of the last of these stages, if that is known. */
function inputFields(before: readonly Reading[], { known }: Previews): Fields | undefined {
  const last = before.findLast((reading) => reading.type === "reads");
  const preview = last && known.get(last.key);
  return preview?.type === "found" && preview.documents.length > 0
    ? fieldsOf(preview.documents)
    : undefined;
}

function ResultView(props: {
  readonly name: CollectionName;
  readonly result: Result;
  readonly onClose: () => void;
}): VNode {
  const { name, result, onClose } = props;
  if (result.type === "written") {
    return (
      <Notice kind="success">
        The result was written to{" "}
        <a href={hrefOf(["data", name.database, result.target])}>{result.target}</a>.
      </Notice>
    );
  }
  const View = result.type === "plan" ? PipelinePlan : PipelineDocuments;
  return (
    <Section
      title={result.type === "plan" ? "Explanation" : "Result"}
      actions={
        <Button icon="left" onClick={onClose}>
          Back to the stages
        </Button>
      }
    >
      <View name={name} pipeline={result.pipeline} onStop={onClose} />
    </Section>
  );
}

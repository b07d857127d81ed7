/** What the buttons Run and Explain of the pipeline builder show. Each runs its pipeline once, when it appears. */
import { type AnyDocument } from "@kvs/codec";
import { type VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { type CollectionName, collectionPath, exactBody, stoppable } from "../../api/documents.ts";
import { useApi } from "../../api/session.ts";
import { useLoad } from "../../api/use-load.ts";
import { Button } from "../../ui/button.tsx";
import { ErrorNotice } from "../../ui/notice.tsx";
import { ExplanationView } from "./explanation-view.tsx";
import { counted } from "./explanation.ts";
import { Running } from "./running.tsx";
import { DocumentCards } from "./stage-card.tsx";
import { resultPages } from "./use-previews.ts";
import type { PipelineExplanation } from "@kvs/protocol";

const PAGE_DOCUMENTS = 50;
/** Each is a tree on the page. */
const DOCUMENTS_MAX = 1000;

interface ResultProps {
  readonly name: CollectionName;
  /** The same array for as long as the component is shown. */
  readonly pipeline: readonly AnyDocument[];
  readonly onStop: () => void;
}

interface Found {
  readonly documents: readonly AnyDocument[];
  readonly state: "running" | "paused" | "ended";
  readonly error?: unknown;
}

/** The documents of a pipeline that does not write, a page at a time. */
export function PipelineDocuments({ name, pipeline, onStop }: ResultProps): VNode {
  const api = useApi();
  const [{ documents, state, error }, setFound] = useState<Found>({
    documents: [],
    state: "running",
  });
  const resume = useRef<() => void>(undefined);
  useEffect(() => {
    const stop = new AbortController();
    const read = async (comment: string): Promise<void> => {
      const all: AnyDocument[] = [];
      const body = { pipeline, comment, pageSize: PAGE_DOCUMENTS };
      for await (const { items, cursor } of resultPages(api, name, body, stop.signal)) {
        all.push(...items);
        if (cursor !== null && items.length === 0) continue;
        setFound({ documents: [...all], state: cursor === null ? "ended" : "paused" });
        if (cursor === null || all.length >= DOCUMENTS_MAX) return;
        await new Promise<void>((resolve) => (resume.current = resolve));
        if (stop.signal.aborted) return;
        setFound({ documents: [...all], state: "running" });
      }
    };
    stoppable(api, stop.signal, read).catch((failure: unknown) =>
      setFound((old) => ({ ...old, state: "ended", error: failure })),
    );
    return () => {
      stop.abort();
      resume.current?.();
    };
  }, [api, pipeline]);
  return (
    <>
      {(documents.length > 0 || (state === "ended" && error === undefined)) && (
        <p role="status">
          {(state !== "ended" || error !== undefined) && "The first "}
          {counted(documents.length, "document")}
        </p>
      )}
      <DocumentCards documents={documents} />
      <ErrorNotice error={error} />
      {state === "running" && <Running onStop={onStop} />}
      {state === "paused" && (
        <div class="row">
          {documents.length < DOCUMENTS_MAX ? (
            <Button onClick={() => resume.current?.()}>Show more</Button>
          ) : (
            <p class="muted">To get all results, choose Export.</p>
          )}
        </div>
      )}
    </>
  );
}

/** The server leaves out a stage that writes. */
export function PipelinePlan({ name, pipeline, onStop }: ResultProps): VNode {
  const [round, setRound] = useState(0);
  const { value, error, isLoading } = useLoad(
    (api, signal) =>
      stoppable(api, signal, (comment) =>
        api.post<PipelineExplanation>(`${collectionPath(name)}/aggregate/explain`, {
          body: exactBody({ pipeline, comment }),
          signal,
        }),
      ),
    [pipeline, round],
  );
  if (isLoading) return <Running onStop={onStop} />;
  if (value === undefined) return <ErrorNotice error={error} />;
  return <ExplanationView name={name} explanation={value} onBuilt={() => setRound(round + 1)} />;
}

import { type AnyDocument } from "@kvs/codec";
import type { SlowQueryList } from "@kvs/protocol";
import { type VNode } from "preact";
import { useState } from "preact/hooks";
import { isApiError } from "../../api/api-error.ts";
import { type Api } from "../../api/api.ts";
import { collectionPath, exactAnswer } from "../../api/documents.ts";
import { useAction } from "../../api/use-action.ts";
import { useLoad } from "../../api/use-load.ts";
import { hrefOf, navigate } from "../../app/route.ts";
import { Button } from "../../ui/button.tsx";
import { FormDialog } from "../../ui/dialog.tsx";
import { EmptyState } from "../../ui/empty-state.tsx";
import { TextField } from "../../ui/field.tsx";
import { formatCount, formatDuration, formatTime } from "../../ui/format.ts";
import { Loaded } from "../../ui/loaded.tsx";
import { ErrorNotice, Notice } from "../../ui/notice.tsx";
import { Page } from "../../ui/page.tsx";
import { askNodes, explainFailure, itemsOf } from "./nodes.ts";
import { CollectionLink, LeftOut, MissingNodes, ROWS_MAX } from "./parts.tsx";
import { type SlowShape, explainQueryOf, keyOfShape, mergeShapes } from "./slow-shapes.ts";
import { SuggestedIndex } from "./suggested-index.tsx";

export function SlowQueriesPage(): VNode {
  const list = useLoad(
    (api, signal) => askNodes(api, signal, (to) => api.get<SlowQueryList>("/slowQueries", to)),
    [],
  );
  const [isSetting, setSetting] = useState(false);
  const thresholds = [...new Set(list.value?.answers.map(({ value }) => value.thresholdMs))];
  return (
    <Page
      title="Slow queries"
      description={describeThresholds(thresholds)}
      actions={
        <>
          <Button icon="refresh" label="Refresh" onClick={list.reload} />
          <Button icon="clock" onClick={() => setSetting(true)}>
            Set threshold
          </Button>
        </>
      }
    >
      <Loaded load={list}>
        {(nodes) => {
          const shapes = mergeShapes(itemsOf(nodes, ({ queries }) => queries));
          return (
            <>
              <MissingNodes failures={nodes.failures} />
              {shapes.length === 0 && (
                <EmptyState icon="clock" title="No slow queries recorded">
                  Lower the threshold to record faster queries too.
                </EmptyState>
              )}
              {shapes.slice(0, ROWS_MAX).map((shape) => (
                <ShapeCard key={keyOfShape(shape)} shape={shape} onBuilt={list.reload} />
              ))}
              <LeftOut count={shapes.length - ROWS_MAX} />
            </>
          );
        }}
      </Loaded>
      {isSetting && (
        <ThresholdDialog
          thresholdMs={thresholds[0]}
          onClose={() => {
            setSetting(false);
            list.reload();
          }}
        />
      )}
    </Page>
  );
}

function describeThresholds(thresholds: readonly (number | undefined)[]): string {
  const times = thresholds.filter((each) => each !== undefined).map(formatDuration);
  if (times.length === 0 && thresholds.length > 0)
    return "Slow queries are not being recorded. Set a threshold to record them.";
  const which =
    times.length === 0 ? "Slow queries" : `Queries that took at least ${times.join(" or ")}`;
  return `${which}, sorted by total time. Values are shown as ?.`;
}

function ShapeCard({
  shape,
  onBuilt,
}: {
  readonly shape: SlowShape;
  readonly onBuilt: () => void;
}): VNode {
  const { database, collection } = shape;
  const name = { database, collection };
  const [isBuilt, setBuilt] = useState(false);
  const explain = useAction(async (api) => {
    navigate(hrefOf(["data", database, collection], explainQueryOf(await exampleOf(api, shape))));
  });
  const { text } = shape;
  const figures = {
    Runs: formatCount(shape.count),
    "Total time": formatDuration(shape.timeMs),
    Worst: formatDuration(shape.timeMsMax),
    Examined: formatCount(Math.max(shape.keysExamined, shape.documentsExamined)),
    Returned: formatCount(shape.documentsReturned),
  };
  return (
    <article class="card slow-shape" aria-label={`${database}.${collection} ${text}`}>
      <div class="slow-query">
        <h2>
          <CollectionLink {...name} />
        </h2>
        <code>{text}</code>
        <small>
          Last run at {formatTime(shape.lastAtMs)} on {shape.node}, with the plan: {shape.plan}
        </small>
      </div>
      <dl class="slow-figures">
        {Object.entries(figures).map(([title, figure]) => (
          <div key={title}>
            <dt class="muted">{title}</dt>
            <dd>{figure}</dd>
          </div>
        ))}
      </dl>
      <div class="slow-advice">
        <div class="stack grow">
          {shape.suggestedIndex !== undefined && (
            <SuggestedIndex
              name={name}
              advice={shape}
              onBuilt={() => {
                setBuilt(true);
                onBuilt();
              }}
            />
          )}
          {shape.suggestedIndex === undefined &&
            (isBuilt ? (
              <Notice kind="success">The index is ready. Click Explain to see its effect.</Notice>
            ) : (
              <span class="muted">No additional index would help.</span>
            ))}
          <ErrorNotice error={explain.error} />
        </div>
        <Button isSmall isBusy={explain.isBusy} onClick={() => explain.run()}>
          Explain
        </Button>
      </div>
    </article>
  );
}

async function exampleOf(api: Api, { node, shape, ...name }: SlowShape): Promise<AnyDocument> {
  const exact = exactAnswer<AnyDocument>();
  const options = { ...exact, query: { ...exact.query, node }, body: { shape } };
  try {
    return await api.post(`${collectionPath(name)}/slowQueryExample`, options);
  } catch (error) {
    if (!isApiError(error) || error.status !== 404) throw error;
    const message =
      "the node did not save this query, because it is too long or uses variables or $text; " +
      "enter it in the collection's Explain tab";
    throw new Error(message, { cause: error });
  }
}

function ThresholdDialog(props: {
  readonly thresholdMs: number | undefined;
  readonly onClose: () => void;
}): VNode {
  const [text, setText] = useState(String(props.thresholdMs ?? ""));
  const submit = async (api: Api): Promise<void> => {
    const [, digits] = /^\s*(\d{1,9})?\s*(?:ms)?\s*$/.exec(text) ?? fail();
    const body = digits === undefined ? {} : { thresholdMs: Number(digits) };
    const { failures } = await askNodes(api, undefined, (to) =>
      api.put("/slowQueries/threshold", { ...to, body }),
    );
    const [first] = failures;
    if (first !== undefined)
      throw new Error(
        `the threshold was set on the other nodes, but not on ${first.node}. ${explainFailure(first)}`,
      );
  };
  return (
    <FormDialog
      title="Threshold of slow queries"
      action="Set"
      onSubmit={submit}
      onClose={props.onClose}
    >
      <TextField
        label="Milliseconds"
        hint="Enter 0 to record every query, or leave empty to record none. Each node keeps this setting until it restarts."
        value={text}
        onValue={setText}
      />
    </FormDialog>
  );
}

function fail(): never {
  throw new Error("the threshold must be a whole number of milliseconds, such as 20");
}

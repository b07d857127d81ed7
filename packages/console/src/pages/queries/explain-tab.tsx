import { entriesOf } from "@kvs/codec/internal";
import { type VNode } from "preact";
import { useState } from "preact/hooks";
import { type CollectionName, collectionPath, exactBody, stoppable } from "../../api/documents.ts";
import { useLoad } from "../../api/use-load.ts";
import { changeQuery, useRoute } from "../../app/route.ts";
import { Button } from "../../ui/button.tsx";
import { EmptyState } from "../../ui/empty-state.tsx";
import { ErrorNotice } from "../../ui/notice.tsx";
import { readObject } from "../../values/read-value.ts";
import { QueryBar, useUrlQuery } from "../data/query-bar.tsx";
import { ExplanationView } from "./explanation-view.tsx";
import { Running } from "./running.tsx";
import type { Explanation } from "@kvs/protocol";

/** Explains the query in the URL. The link from a slow query adds its `skip`, `limit` and `collation` as `options`. */
export function ExplainTab(name: CollectionName): VNode {
  const { query } = useUrlQuery();
  const options = useRoute().query.get("options") ?? "";
  const [round, setRound] = useState(0);
  const [stopped, setStopped] = useState<object>();
  const isStopped = stopped === query;
  const repeat = (): void => {
    setStopped(undefined);
    setRound((old) => old + 1);
  };
  const { value, error, isLoading } = useLoad(
    async (api, signal) => {
      if (query === undefined || isStopped) return undefined;
      const more = Object.fromEntries(entriesOf(readObject(options)));
      return stoppable(api, signal, (comment) => {
        const body = exactBody({ ...more, ...query, comment });
        return api.post<Explanation>(`${collectionPath(name)}/explain`, { body, signal });
      });
    },
    [name.database, name.collection, query, options, round, isStopped],
  );
  return (
    <>
      <QueryBar {...name} action="Explain" onRepeat={repeat} />
      {options !== "" && (
        <div class="row">
          <span class="muted">With</span>
          <code class="index-key">{options}</code>
          <Button
            isSmall
            kind="quiet"
            icon="close"
            label="Remove these options"
            onClick={() => changeQuery({ options: undefined })}
          />
        </div>
      )}
      <ErrorNotice error={error} />
      {query !== undefined && isStopped && (
        <EmptyState icon="stop" title="The query was stopped">
          Press Explain to run it again.
        </EmptyState>
      )}
      {isLoading && !isStopped && <Running onStop={() => setStopped(query)} />}
      {value && (
        <ExplanationView
          name={name}
          explanation={{ ...value, query: value, stages: [] }}
          onBuilt={repeat}
        />
      )}
    </>
  );
}

import type { IndexAdvice } from "@kvs/protocol";
import { type VNode } from "preact";
import { useEffect, useMemo } from "preact/hooks";
import { type CollectionName } from "../../api/documents.ts";
import { useAction } from "../../api/use-action.ts";
import { useLoad } from "../../api/use-load.ts";
import { Button } from "../../ui/button.tsx";
import { ErrorNotice } from "../../ui/notice.tsx";
import { keyText } from "./explanation.ts";
import { PROGRESS_MS, askUsage, createIndex, untilBuilt } from "./index-builds.ts";
import { Progress } from "./parts.tsx";

interface SuggestedIndexProps {
  readonly name: CollectionName;
  /** It must have a `suggestedIndex`. */
  readonly advice: IndexAdvice;
  readonly onBuilt: () => void;
}

/** The keys of the suggested indexes, and the button that builds them. */
export function SuggestedIndex({ name, advice, onBuilt }: SuggestedIndexProps): VNode {
  const { suggestedIndex, furtherIndexes = [], suggestedCollation: collation } = advice;
  const keys = [suggestedIndex!, ...furtherIndexes];
  const shown = useMemo(() => new AbortController(), []);
  useEffect(() => () => shown.abort(), [shown]);
  const build = useAction(async (api) => {
    // All builds begin before the long wait, so that they go on if the user leaves.
    const begun = [];
    for (const key of keys) begun.push(await createIndex(api, name, { key, collation }));
    for (const index of begun)
      if (index.state === "building") await untilBuilt(api, name, index.name, shown.signal);
    onBuilt();
  });
  return (
    <>
      <div class="row">
        <code class="index-key">{keys.map(keyText).join(" and ")}</code>
        {collation && <span class="muted">with the query's collation</span>}
        <Button kind="primary" isSmall isBusy={build.isBusy} onClick={() => build.run()}>
          {keys.length === 1 ? "Build index" : "Build indexes"}
        </Button>
        {build.isBusy && <BuildProgress {...name} />}
      </div>
      <ErrorNotice error={build.error} />
    </>
  );
}

/** Shows the first index of a collection that is being built, if there is one. */
export function BuildProgress(name: CollectionName): VNode | null {
  const { value } = useLoad(
    (api, signal) => askUsage(api, name, { signal }),
    [name.database, name.collection],
    { everyMs: PROGRESS_MS },
  );
  const index = value?.indexes.find(({ progress }) => progress !== undefined);
  return index ? <Progress label={`Build of ${index.name}`} share={index.progress!} /> : null;
}

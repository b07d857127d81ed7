import { type VNode } from "preact";
import { type KeptDraft } from "../app/kept-draft.ts";
import { Button } from "./button.tsx";
import { Notice } from "./notice.tsx";

interface DraftConflictProps {
  /** Such as "rules". */
  readonly noun: string;
  readonly draft: Pick<KeptDraft<unknown>, "isOutdated" | "discard" | "rebase">;
  /** Empty if the definition has been removed. */
  readonly storedText: string;
}

/** Shows what someone else has stored during an edit, and lets the user choose. Nothing if there is no conflict. */
export function DraftConflict({ noun, draft, storedText }: DraftConflictProps): VNode | null {
  if (!draft.isOutdated) return null;
  return (
    <Notice kind="danger">
      <div class="stack">
        <p>
          Your changes are not saved, because someone else has{" "}
          {storedText === "" ? `removed the ${noun}.` : `changed the ${noun} to this:`}
        </p>
        {storedText !== "" && <pre class="card">{storedText}</pre>}
        <div class="row">
          <Button isSmall onClick={draft.discard}>
            Discard mine
          </Button>
          <Button isSmall onClick={draft.rebase}>
            Keep editing mine
          </Button>
        </div>
      </div>
    </Notice>
  );
}

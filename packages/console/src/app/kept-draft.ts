/** The edit of a stored definition, such as a schema. It is kept while the user visits other pages, until it is saved or discarded. */
import { useState } from "preact/hooks";
import { isApiError } from "../api/api-error.ts";
import { type Api, ifUnchanged } from "../api/api.ts";
import { useApi } from "../api/session.ts";
import { holdWork } from "./unsaved-work.ts";

interface Edit {
  readonly value: unknown;
  /** The `ETag` of the definition that was edited. */
  readonly tag: string | undefined;
  readonly release: () => void;
}

export interface KeptDraft<T> {
  readonly value: T;
  /** The tag that a save must demand; `undefined` if nothing was stored. */
  readonly tag: string | undefined;
  readonly isEdited: boolean;
  /** Whether the stored definition has changed since the edit began. */
  readonly isOutdated: boolean;
  readonly change: (value: T) => void;
  readonly discard: () => void;
  /** Keeps the value as an edit. The result ends that edit, unless the user has typed more since. */
  readonly beginSave: () => () => void;
  /** Lets the next save replace the definition that is stored now. */
  readonly rebase: () => void;
}

/** For each login, by the paths of the definitions. */
const EDITS = new WeakMap<Api, Map<string, Edit>>();

export function hasKeptDraft(api: Api, path: string): boolean {
  return EDITS.get(api)?.has(path) === true;
}

/** @param subject Names the definition in a warning, such as "the rules of tasks". */
export function useKeptDraft<T>(
  path: string,
  subject: string,
  stored: { readonly value: T; readonly tag: string | undefined },
): KeptDraft<T> {
  const api = useApi();
  const edits = EDITS.get(api) ?? new Map<string, Edit>();
  EDITS.set(api, edits);
  const [, setRound] = useState(0);
  const discard = (): void => {
    edits.get(path)?.release();
    edits.delete(path);
    setRound((round) => round + 1);
  };
  const keep = (value: unknown, tag: string | undefined): void => {
    discard();
    const warning = `Your changes to ${subject} are not saved.`;
    edits.set(path, { value, tag, release: holdWork({ warning, outlivesRoute: true }) });
  };
  const current = edits.get(path) ?? stored;
  return {
    value: current.value as T,
    tag: current.tag,
    isEdited: current !== stored,
    isOutdated: current.tag !== stored.tag,
    change(value) {
      if (JSON.stringify(value) === JSON.stringify(stored.value)) discard();
      else keep(value, (edits.get(path) ?? stored).tag);
    },
    beginSave() {
      if (!edits.has(path)) keep(stored.value, stored.tag);
      const saved = edits.get(path);
      return () => {
        if (edits.get(path) === saved) discard();
      };
    },
    discard,
    rebase: () => keep(current.value, stored.tag),
  };
}

/**
 * Saves a draft, unless the stored definition has changed since the edit began. `DraftConflict` then shows that change.
 *
 * @param reload Loads the stored definition again.
 * @param write Sends the draft with these headers.
 */
export async function saveDraft(
  draft: Pick<KeptDraft<unknown>, "tag" | "beginSave">,
  reload: () => Promise<void>,
  write: (headers: Record<string, string>) => Promise<unknown>,
): Promise<void> {
  const endEdit = draft.beginSave();
  try {
    await write(ifUnchanged(draft.tag));
  } catch (error) {
    if (!isApiError(error)) throw error;
    const isConflict = error.code === "VERSION_MISMATCH";
    if (isConflict || error.outcome !== "none") await reload();
    if (error.outcome === "applied") endEdit();
    if (isConflict) return;
    throw error;
  }
  await reload().finally(endEdit);
}

/** Removes a definition, unless it has changed since it was shown. */
export async function removeDefinition(
  api: Api,
  path: string,
  tag: string | undefined,
  reload: () => Promise<void>,
): Promise<void> {
  try {
    await api.delete(path, { headers: ifUnchanged(tag) });
  } catch (error) {
    if (!isApiError(error, "VERSION_MISMATCH")) throw error;
    throw new Error(
      "nothing was removed, because someone else has made a change since this page was loaded; cancel to see it",
      { cause: error },
    );
  } finally {
    await reload();
  }
}

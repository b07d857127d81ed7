import { type VNode } from "preact";
import { useId, useLayoutEffect, useState } from "preact/hooks";
import { useLoad } from "../api/use-load.ts";
import { Button } from "../ui/button.tsx";
import { Dialog } from "../ui/dialog.tsx";
import { Icon } from "../ui/icon.tsx";
import { ErrorNotice } from "../ui/notice.tsx";
import {
  DATABASES_MAX,
  type Destination,
  databasesToSearch,
  listNames,
  matching,
} from "./destinations.ts";
import { PAGE_GROUPS } from "./pages.ts";
import { hrefOf, navigate, useRoute } from "./route.ts";

const OPTIONS_MAX = 50;

/** The button and the shortcut that open a search for collections, databases and pages. */
export function GoTo({ onArrive }: { readonly onArrive: () => void }): VNode {
  const [state, setState] = useState<"closed" | "open" | "arrived">("closed");
  useLayoutEffect(() => {
    const onKey = (event: KeyboardEvent): void => {
      const isShortcut = event.key === "k" && (event.ctrlKey || event.metaKey);
      if (!isShortcut || event.defaultPrevented) return;
      event.preventDefault();
      // Another dialog may hold an edit that is not saved.
      if (document.querySelector("dialog[open]") === null) setState("open");
    };
    addEventListener("keydown", onKey);
    return () => removeEventListener("keydown", onKey);
  }, []);
  // The page can take the focus only after the dialog has closed.
  useLayoutEffect(() => {
    if (state === "arrived") onArrive();
  }, [state]);
  const go = ({ segments }: Destination): void => {
    navigate(hrefOf(segments));
    setState("arrived");
  };
  return (
    <>
      <Button
        class="go-to"
        icon="search"
        aria-keyshortcuts="Control+K Meta+K"
        onClick={() => setState("open")}
      >
        Go to
        <kbd aria-hidden="true">{navigator.userAgent.includes("Mac") ? "⌘K" : "Ctrl K"}</kbd>
      </Button>
      {state === "open" && (
        <Dialog title="Go to" onClose={() => setState("closed")}>
          <Search onChoose={go} />
        </Dialog>
      )}
    </>
  );
}

/** A combobox as the ARIA Authoring Practices describe it: the focus stays in the field, and the arrow keys choose. */
function Search({ onChoose }: { onChoose: (destination: Destination) => void }): VNode {
  const id = useId();
  const [{ typed, at, isEntered }, setInput] = useState({ typed: "", at: 0, isEntered: false });
  const { options, isLoading, error, hint } = useDestinations(typed);
  const chosen = options[at];
  // A fast typist presses Enter before the names have arrived.
  useLayoutEffect(() => {
    if (isEntered && !isLoading && chosen !== undefined) onChoose(chosen);
  }, [isEntered, isLoading]);
  useLayoutEffect(() => {
    document.getElementById(`${id}-${at}`)?.scrollIntoView({ block: "nearest" });
  }, [at, typed]);
  const onKeyDown = (event: KeyboardEvent): void => {
    const step = { ArrowDown: 1, ArrowUp: -1, Enter: 0 }[event.key];
    if (step === undefined || event.isComposing) return;
    event.preventDefault();
    const count = Math.max(1, options.length);
    setInput((old) => ({ ...old, at: (old.at + step + count) % count, isEntered: step === 0 }));
  };
  return (
    <>
      <div class="field">
        <input
          type="text"
          role="combobox"
          aria-label="Collection, database or page"
          placeholder="Collection, database or page"
          aria-autocomplete="list"
          aria-expanded={options.length > 0}
          aria-controls={id}
          aria-activedescendant={chosen && `${id}-${at}`}
          autocomplete="off"
          autocapitalize="off"
          spellcheck={false}
          onInput={(event) =>
            setInput({ typed: event.currentTarget.value, at: 0, isEntered: false })
          }
          onKeyDown={onKeyDown}
        />
      </div>
      <div id={id} class="destinations" role="listbox" aria-label="Destinations">
        {options.map((option, index) => (
          <div
            key={index}
            id={`${id}-${index}`}
            role="option"
            aria-selected={index === at}
            onClick={() => onChoose(option)}
          >
            <Icon name={option.icon} />
            <span>{option.title}</span> <small>{option.database}</small>
          </div>
        ))}
      </div>
      <ErrorNotice error={error} />
      <small role="status">{isLoading ? "Loading…" : hint}</small>
    </>
  );
}

function useDestinations(typed: string): {
  options: Destination[];
  isLoading: boolean;
  error: unknown;
  hint: string;
} {
  const [, open] = useRoute().segments;
  const databases = useLoad((api, signal) => listNames(api, undefined, signal), []);
  const names = databases.value ?? [];
  const searched = databasesToSearch(names, open, typed);
  const collections = useLoad(
    (api, signal) =>
      Promise.all(
        searched.map(async (database) =>
          (await listNames(api, database, signal)).map((title): Destination => ({
            title,
            database,
            icon: "table",
            segments: ["data", database, title],
          })),
        ),
      ),
    [JSON.stringify(searched)],
  );
  const found = matching(
    [
      ...(collections.value ?? []).flat(),
      ...names.map((title): Destination => ({
        title,
        icon: "database",
        segments: ["data", title],
      })),
      ...Object.values(PAGE_GROUPS)
        .flat()
        .map(({ name, title, icon }) => ({ title, icon, segments: [name] })),
    ],
    typed,
  );
  const hints = [
    found.length === 0 ? "No matches." : "Use the arrow keys to select, and Enter to open.",
    found.length > OPTIONS_MAX && "Type more to narrow the list.",
    names.length > DATABASES_MAX &&
      "If a collection is missing, type its database first, as in shop/orders.",
  ];
  return {
    options: found.slice(0, OPTIONS_MAX),
    isLoading: databases.isLoading || collections.isLoading,
    error: databases.error ?? collections.error,
    hint: hints.filter(Boolean).join(" "),
  };
}

import { type VNode } from "preact";
import { useId, useState } from "preact/hooks";
import { type CollectionName } from "../../api/documents.ts";
import { pause, useLoad } from "../../api/use-load.ts";
import { completionsOf } from "./search-requests.ts";
import { type Searchable, isCompletable } from "./search.ts";

/** Whoever types on within this time causes no request. */
const TYPING_MS = 120;

interface SearchBoxProps {
  readonly name: CollectionName;
  readonly index: Searchable;
  readonly value: string;
  readonly onValue: (text: string) => void;
  readonly onSubmit: (text: string) => void;
}

/** The field for words, which completes the last one, or for a vector. The arrow keys choose a completion, and Escape hides them. */
export function SearchBox({ name, index, value, onValue, onSubmit }: SearchBoxProps): VNode {
  const id = useId();
  const [isTyping, setTyping] = useState(false);
  const [chosen, setChosen] = useState(-1);
  const isOfWords = index.vectorPath === undefined;
  const begun = isTyping && isOfWords && isCompletable(value) ? value : undefined;
  // `useLoad` drops the answer for a text that is no longer there. A failure only means that nothing is offered.
  const { value: offered = [] } = useLoad(
    async (api, signal) =>
      begun !== undefined && (await pause(TYPING_MS, signal))
        ? completionsOf({ api, name, signal }, index.name, begun)
        : [],
    [name.database, name.collection, index.name, begun],
  );
  const submit = (text: string): void => {
    setTyping(false);
    onValue(text);
    onSubmit(text);
  };
  const onKey = (event: KeyboardEvent): void => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    // Enter also ends the composition of a Chinese or Japanese word.
    if (event.isComposing) return;
    if (event.key === "Enter") submit(offered[chosen] ?? value);
    else if (offered.length === 0) return;
    else if (event.key === "Escape") setTyping(false);
    else if (step === undefined) return;
    else setChosen(Math.max(-1, Math.min(chosen + step, offered.length - 1)));
    event.preventDefault();
  };
  return (
    <div class="field search-box grow">
      <input
        role="combobox"
        aria-label={isOfWords ? "Words" : "Vector or _id"}
        aria-autocomplete="list"
        aria-expanded={offered.length > 0}
        aria-controls={id}
        aria-activedescendant={offered[chosen] === undefined ? undefined : `${id}-${chosen}`}
        placeholder={
          isOfWords ? 'words, "a phrase", -exclude, prefix*' : "a document's _id, or [0.1, 0.7, …]"
        }
        autocomplete="off"
        autocapitalize="off"
        spellcheck={false}
        value={value}
        onInput={(event) => {
          setTyping(true);
          setChosen(-1);
          onValue(event.currentTarget.value);
        }}
        onKeyDown={onKey}
        onBlur={() => setTyping(false)}
      />
      <Completions id={id} offered={offered} chosen={chosen} onChoose={submit} />
    </div>
  );
}

function Completions(props: {
  readonly id: string;
  readonly offered: readonly string[];
  readonly chosen: number;
  readonly onChoose: (completion: string) => void;
}): VNode {
  const { id, offered, chosen, onChoose } = props;
  // The field must keep the focus, because the list closes without it.
  return (
    <ul
      id={id}
      role="listbox"
      aria-label="Completions"
      hidden={offered.length === 0}
      onMouseDown={(event) => event.preventDefault()}
    >
      {offered.map((text, at) => (
        <li
          key={text}
          id={`${id}-${at}`}
          role="option"
          aria-selected={at === chosen}
          onClick={() => onChoose(text)}
        >
          {text}
        </li>
      ))}
    </ul>
  );
}

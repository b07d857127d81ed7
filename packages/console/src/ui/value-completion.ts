import {
  type CompletionContext,
  type CompletionResult,
  acceptCompletion,
  autocompletion,
} from "@codemirror/autocomplete";
import { type Extension } from "@codemirror/state";
import { keymap } from "@codemirror/view";
import { type Vocabulary, suggestionsAt } from "../values/completions.ts";

/** Beyond so many characters nothing is suggested, because each key would read all the text before it. */
const TEXT_MAX = 100_000;

/** Suggestions appear while a word is typed, and for Ctrl-Space. Enter or Tab takes one. */
export function valueCompletion(vocabulary: () => Vocabulary): Extension {
  const source = ({ state, pos, explicit }: CompletionContext): CompletionResult | null => {
    if (pos > TEXT_MAX) return null;
    const { typed, suggestions } = suggestionsAt(state.sliceDoc(0, pos), vocabulary());
    if (suggestions.length === 0 || (typed === 0 && !explicit)) return null;
    // A name that is being corrected has its colon already.
    const hasColon = /^\s*:/.test(state.sliceDoc(pos, pos + 10));
    const options = suggestions.map((each) =>
      hasColon ? { ...each, apply: each.apply.replace(/: $/, "") } : each,
    );
    return { from: pos - typed, options, validFor: /^[\p{L}\p{N}_$.]+$/u };
  };
  return [
    autocompletion({ override: [source], icons: false }),
    keymap.of([{ key: "Tab", run: acceptCompletion }]),
  ];
}

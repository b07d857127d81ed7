import {
  type AnyDocument,
  type DocumentValue,
  entriesOf,
  isDocument,
  memberOf,
} from "@kvs/codec/internal";
import { type IndexDefinition } from "@kvs/protocol";
import { indexError } from "../index-error.ts";
import { type Member, membersOf } from "../index-keys.ts";
import { showValue } from "../../language/show-value.ts";
import { WILDCARD } from "./text-definition.ts";
import { LANGUAGE_NAMES, type Language, languageNamed } from "./languages.ts";

/** A text of a document that an index holds. */
export interface WeightedText {
  readonly text: string;
  readonly language: Language;
  readonly weight: number;
}

/** The names that lead to the fields of an index. */
interface Branch {
  weight?: number;
  readonly beneath: Map<string, Branch>;
}

/** Where only a wildcard leads. */
const UNNAMED: Branch = { beneath: new Map() };

interface Walk {
  values: number;
}

/** Values between two places at which a walk can pause. */
const SLICE_VALUES = 64;

/**
 * Finds the texts of a document that a text index holds.
 *
 * 1. A path goes on in the elements of an array, but not in an array within it. Digits are names, never positions.
 * 2. A wildcard takes every text at any depth, except the members that name a language.
 * 3. Such a member holds for its object and for all within it.
 */
export class TextFields {
  readonly isWildcard: boolean;
  /** The top-level members that it reads, unless it is a wildcard. */
  readonly members: readonly string[];
  readonly language: Language;
  readonly #name: string;
  readonly #override: string;
  readonly #root: Branch = { beneath: new Map() };

  /** @param definition As `checkTextDefinition` gave it. */
  constructor(definition: IndexDefinition & { readonly name: string }) {
    const weights = new Map(entriesOf(definition.weights!) as [string, number][]);
    this.#name = definition.name;
    this.#override = definition.language_override!;
    this.language = languageNamed(definition.default_language)!;
    this.isWildcard = weights.delete(WILDCARD);
    for (const [path, weight] of weights) {
      let branch = this.#root;
      for (const name of path.split(".")) {
        if (!branch.beneath.has(name)) branch.beneath.set(name, { beneath: new Map() });
        branch = branch.beneath.get(name)!;
      }
      branch.weight = weight;
    }
    this.members = [...this.#root.beneath.keys(), this.#override];
  }

  /**
   * Gives `undefined` now and then, where the caller may pause.
   *
   * @throws {KvsError} `INDEX_BAD_DOCUMENT` for a language that is not supported.
   */
  textsOf(document: AnyDocument): Iterable<WeightedText | undefined> {
    return this.#within(document, this.#root, this.language, { values: 0 });
  }

  /** The depth of documents bounds the recursion. */
  *#within(
    value: DocumentValue | undefined,
    branch: Branch,
    language: Language,
    walk: Walk,
  ): Iterable<WeightedText | undefined> {
    if (++walk.values % SLICE_VALUES === 0) yield undefined;
    if (typeof value === "string") {
      if (this.isWildcard || branch.weight !== undefined)
        yield { text: value, language, weight: branch.weight ?? 1 };
    } else if (Array.isArray(value)) {
      for (const element of value as readonly DocumentValue[]) {
        const isPassed = !this.isWildcard && Array.isArray(element);
        yield* this.#within(isPassed ? undefined : element, branch, language, walk);
      }
    } else if (isDocument(value)) yield* this.#withinObject(value, branch, language, walk);
  }

  *#withinObject(
    object: AnyDocument,
    branch: Branch,
    outer: Language,
    walk: Walk,
  ): Iterable<WeightedText | undefined> {
    const { isWildcard } = this;
    if (!isWildcard && branch.beneath.size === 0) return;
    const language = this.#languageOf(object) ?? outer;
    for (const [name, member] of isWildcard ? membersOf(object) : named(object, branch)) {
      if (!isWildcard || name !== this.#override)
        yield* this.#within(member, branch.beneath.get(name) ?? UNNAMED, language, walk);
    }
  }

  #languageOf(object: AnyDocument): Language | undefined {
    const name = memberOf(object, this.#override);
    const language = languageNamed(name);
    if (name === undefined || language !== undefined) return language;
    const message =
      `the text index ${showValue(this.#name)} does not support the language ${showValue(name)} in the ` +
      `document's field ${showValue(this.#override)}; ` +
      `use one of ${LANGUAGE_NAMES}, or set "language_override" to another field`;
    const mongoCode = typeof name === "string" ? 17_262 : 17_261;
    throw indexError("INDEX_BAD_DOCUMENT", message, { index: this.#name, mongoCode });
  }
}

function named(object: AnyDocument, { beneath }: Branch): Member[] {
  return Array.from(beneath.keys(), (name) => [name, memberOf(object, name)]);
}

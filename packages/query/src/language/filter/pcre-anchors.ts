/**
 * Gives `^` and `$` the meaning that they have in PCRE2, which differs from that in RE2 only if the
 * text ends in a line feed:
 *
 * 1. With the option `m`, `^` does not hold after that line feed.
 * 2. Without `m`, `$` also holds before it. So does `\Z`.
 *
 * A lookahead expresses both, but takes the pattern to a slower engine. So it is used only where
 * needed. Rule 1 is irrelevant if a character must follow the `^`. Rule 2 is usually met by searching
 * the text a second time, without its line feed.
 */

/** A token of a pattern, in the syntax of RE2. */
export interface Piece {
  readonly text: string;
  /** `lineStart` is the anchor of rule 1, and `softEnd` is one of rule 2. */
  readonly type: "atom" | "repeat" | "open" | "or" | "close" | "lineStart" | "softEnd" | "other";
  /** For an atom: whether it could match a line feed. */
  readonly mayBeLineFeed?: boolean;
}

export interface Translation {
  readonly pattern: string;
  /** Whether the text must also be searched without a line feed at its end. */
  readonly hasSoftEnd: boolean;
}

/** Joins the pieces of a pattern. */
export function resolveAnchors(pieces: readonly Piece[]): Translation {
  const rests = restsOf(pieces);
  const texts = pieces.map(({ type, text }, at) =>
    type === "lineStart" && !rests[at]!.mustConsume ? String.raw`(?:\A|^(?!\z))` : text,
  );
  const ends = [...pieces.keys()].filter((at) => pieces[at]!.type === "softEnd");
  // The second search would satisfy a `\z`, or hide the line feed from the rest of the pattern.
  const needsLookahead =
    texts.some((text, at) => text !== pieces[at]!.text) ||
    pieces.some(
      (piece) => isLookaround(piece) || (piece.type === "other" && piece.text === "\\z"),
    ) ||
    ends.some((at) => rests[at]!.mayConsumeLineFeed);
  if (needsLookahead) for (const at of ends) texts[at] = String.raw`(?=\n?\z)`;
  return { pattern: texts.join(""), hasSoftEnd: ends.length > 0 && !needsLookahead };
}

/** What is known about the part of a match that follows a piece. */
interface Rest {
  readonly mustConsume: boolean;
  readonly mayConsumeLineFeed: boolean;
}

interface Group {
  /** What follows the group. */
  readonly after: Rest;
  readonly isOptional: boolean;
  /** What follows the group's start, over the alternatives that have been seen. */
  within: Rest;
}

const NOTHING: Rest = { mustConsume: false, mayConsumeLineFeed: false };
const NO_ALTERNATIVES: Rest = { mustConsume: true, mayConsumeLineFeed: false };

/** Reads the pattern backward. In doubt, the rest may be empty and may have a line feed. */
function restsOf(pieces: readonly Piece[]): Rest[] {
  const hasLookaround = pieces.some(isLookaround);
  const hasLineFeed = pieces.some(({ mayBeLineFeed }) => mayBeLineFeed === true);
  const groups: Group[] = [{ after: NOTHING, isOptional: false, within: NO_ALTERNATIVES }];
  const rests: Rest[] = [];
  let rest = NOTHING;
  for (let at = pieces.length - 1; at >= 0; at--) {
    rests.push(rest);
    const { type, mayBeLineFeed } = pieces[at]!;
    const { isRepeated, isOptional } = repeatOf(pieces[at + 1]);
    const group = groups.at(-1)!;
    if (type === "atom") {
      rest = concat({ mustConsume: !isOptional, mayConsumeLineFeed: mayBeLineFeed === true }, rest);
    } else if (type === "close") {
      // A repeated group may follow itself, and what follows a lookaround starts at another position.
      rest = either(rest, {
        mustConsume: !hasLookaround,
        mayConsumeLineFeed: isRepeated && hasLineFeed,
      });
      groups.push({
        after: rest,
        isOptional: isOptional || hasLookaround,
        within: NO_ALTERNATIVES,
      });
    } else if (type === "or") {
      group.within = either(group.within, rest);
      rest = group.after;
    } else if (type === "open" && groups.length > 1) {
      groups.pop();
      rest = either(either(group.within, rest), group.isOptional ? group.after : NO_ALTERNATIVES);
    }
  }
  return rests.toReversed();
}

function repeatOf(next: Piece | undefined): { isRepeated: boolean; isOptional: boolean } {
  const isRepeated = next?.type === "repeat";
  return { isRepeated, isOptional: isRepeated && /^(?:[*?]|\{0)/u.test(next.text) };
}

function concat(first: Rest, second: Rest): Rest {
  return {
    mustConsume: first.mustConsume || second.mustConsume,
    mayConsumeLineFeed: first.mayConsumeLineFeed || second.mayConsumeLineFeed,
  };
}

function either(left: Rest, right: Rest): Rest {
  return {
    mustConsume: left.mustConsume && right.mustConsume,
    mayConsumeLineFeed: left.mayConsumeLineFeed || right.mayConsumeLineFeed,
  };
}

function isLookaround({ type, text }: Piece): boolean {
  return type === "open" && /^\(\?<?[=!]/u.test(text);
}

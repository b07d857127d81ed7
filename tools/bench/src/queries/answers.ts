import { hash } from "node:crypto";
import { RowFailure } from "../suite.ts";

/** How much of each answer a failure shows. */
const EXCERPT_LENGTH = 200;

interface Answer {
  readonly digest: string;
  readonly excerpt: string;
}

/** Compares what two servers answer in the samples of one row. Either may be first in a pair. */
export class Answers {
  readonly #bySide = { ours: [] as Answer[], theirs: [] as Answer[] };

  /**
   * Records the answers of a side's next sample.
   *
   * @throws {RowFailure} if the other side answered differently in its sample of that number.
   */
  record(side: "ours" | "theirs", texts: readonly string[]): void {
    const text = texts.join("\n");
    const answer = { digest: hash("sha256", text), excerpt: text.slice(0, EXCERPT_LENGTH) };
    const sample = this.#bySide[side].push(answer) - 1;
    const ours = this.#bySide.ours[sample];
    const theirs = this.#bySide.theirs[sample];
    if (ours === undefined || theirs === undefined || ours.digest === theirs.digest) return;
    throw new RowFailure(
      `the answers differ in sample ${sample}: KVS's begin with ${ours.excerpt}, and the peer's with ${theirs.excerpt}`,
    );
  }
}

/** Returns an answer as JSON. The elements of an unordered answer are sorted. */
export function answerText(answer: unknown, isUnordered = false): string {
  if (!isUnordered) return JSON.stringify(answer);
  const elements = (answer as unknown[]).map((element) => JSON.stringify(element));
  return `[${elements.toSorted().join()}]`;
}

/** Cuts Markdown into sections, which are short enough to be one result and to have one meaning. */

export interface Section {
  /** The headings above it, such as "Indexes > Unique indexes". */
  readonly title: string;
  readonly text: string;
}

/** A longer section is cut between paragraphs, because embedding models read only so much. */
const CHARACTERS_MAX = 2000;

export function sectionsOf(markdown: string): Section[] {
  const sections: { title: string; text: string }[] = [{ title: "", text: "" }];
  const headings: string[] = [];
  let isCode = false;
  for (const line of markdown.split(/\r?\n/)) {
    if (line.trimStart().startsWith("```")) isCode = !isCode;
    const [, marks, heading = ""] = (isCode ? null : /^(#{1,6}) +(.*)/.exec(line)) ?? [];
    const current = sections.at(-1)!;
    if (marks !== undefined) {
      headings.length = marks.length - 1;
      headings.push(heading);
      sections.push({ title: headings.filter(Boolean).join(" > "), text: "" });
    } else if (line === "" && !isCode && current.text.length > CHARACTERS_MAX) {
      sections.push({ title: current.title, text: "" });
    } else current.text += `${line}\n`;
  }
  return sections
    .map(({ title, text }) => ({ title, text: text.trim() }))
    .filter(({ text }) => text !== "");
}

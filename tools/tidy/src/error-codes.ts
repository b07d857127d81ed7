import { compareText, type Finding } from "./finding.ts";
import { lineAt } from "./imports.ts";
import { isTestFile, listProjects, listSources } from "./project.ts";
import { type SourceTree } from "./source-tree.ts";

/** Generated from the sources by `pnpm generate`. */
export const ERRORS_FILE = "docs/errors.md";

/** A code of a `KvsError`, as the sources document it. */
interface ErrorCode {
  readonly code: string;
  /** The package that documents it. */
  readonly owner: string;
  readonly isRetryable: boolean;
  readonly meaning: string;
}

/** A place in the sources that names a code. */
interface Mention {
  readonly code: string;
  readonly file: string;
  readonly line: number;
}

const CODE = /^[A-Z][A-Z0-9]*(?:_[A-Z0-9]+)*$/;
const THROWN = /\bnew KvsError(?:<[^>]*>)?\(\s*["']([^"']+)["']/g;
const UNION = /\btype \w*ErrorCode\s*=([^;]*);/g;
/** `- CODE (retryable): what happened and what to do`, the code in backticks, in a doc comment. */
const DOCUMENTED = /^\s*(?:\/\*)?\*\s+(?:- )?`([A-Z0-9_]+)`( \(retryable\))?: (.+)$/;

/**
 * Every code is documented where its package declares it, and `docs/errors.md` says the same.
 */
export function checkErrorCodes(tree: SourceTree): Finding[] {
  const documented = new Map(listErrorCodes(tree).map((each) => [each.code, each]));
  const findings: Finding[] = [];
  const judged = new Set<string>();
  for (const { code, file, line } of listMentions(tree)) {
    // One finding per code, at its first mention.
    if (judged.has(code)) continue;
    judged.add(code);
    if (!CODE.test(code))
      findings.push({ file, line, message: `"${code}" is no code: CAPITALS_LIKE_THIS` });
    else if (!documented.has(code)) {
      const message = `${code} is not explained: write "- \`${code}\`: …" in the doc comment of its type`;
      findings.push({ file, line, message });
    }
  }
  if (!tree.has(ERRORS_FILE) || tree.read(ERRORS_FILE) !== renderErrors(tree)) {
    findings.push({ file: ERRORS_FILE, line: 1, message: `is out of date: run "pnpm generate"` });
  }
  return findings;
}

/** The text of `docs/errors.md`. */
export function renderErrors(tree: SourceTree): string {
  const lines = [
    "# Errors",
    "",
    "This page lists every `code` of a `KvsError`, by package. Branch on the code, never on the message.",
    "An error's `outcome` says whether a failed write took effect: `none`, `applied` or `unknown`.",
    "",
    "`pnpm generate` generates the page from the doc comments of the error types, so edit those.",
  ];
  const codes = listErrorCodes(tree);
  for (const owner of new Set(codes.map((each) => each.owner))) {
    lines.push("", `## @kvs/${owner}`, "", "| code | retryable | meaning |", "|---|---|---|");
    for (const { code, isRetryable, meaning } of codes.filter((each) => each.owner === owner)) {
      lines.push(
        `| \`${code}\` | ${isRetryable ? "yes" : "no"} | ${meaning.replaceAll("|", "\\|")} |`,
      );
    }
  }
  return `${lines.join("\n")}\n`;
}

/** Documented codes that are in use, by package and name. The first package in order owns a code. */
function listErrorCodes(tree: SourceTree): ErrorCode[] {
  const mentioned = new Set(listMentions(tree).map(({ code }) => code));
  const codes = new Map<string, ErrorCode>();
  for (const project of listProjects(tree)) {
    for (const file of listSources(tree, project)) {
      if (isTestFile(project, file)) continue;
      for (const each of findDocumented(tree.read(file))) {
        if (!mentioned.has(each.code) || codes.has(each.code)) continue;
        codes.set(each.code, { ...each, owner: project.name });
      }
    }
  }
  return [...codes.values()].toSorted(
    (a, b) => compareText(a.owner, b.owner) || compareText(a.code, b.code),
  );
}

function findDocumented(text: string): Omit<ErrorCode, "owner">[] {
  const found: Omit<ErrorCode, "owner">[] = [];
  const lines = text.split("\n");
  for (const [index, line] of lines.entries()) {
    const match = DOCUMENTED.exec(line);
    if (match === null) continue;
    const parts = [match[3]!];
    for (const next of lines.slice(index + 1)) {
      const continued = /^\s*\*\s{2,}(?!-)(\S.*?)(?:\s*\*\/)?$/.exec(next);
      if (continued === null) break;
      parts.push(continued[1]!);
    }
    const meaning = parts.join(" ").replace(/\s*\*\/$/, "");
    found.push({ code: match[1]!, isRetryable: match[2] !== undefined, meaning });
  }
  return found;
}

function listMentions(tree: SourceTree): Mention[] {
  const mentions: Mention[] = [];
  for (const project of listProjects(tree)) {
    if (project.kind === "tool") continue;
    for (const file of listSources(tree, project)) {
      if (!isTestFile(project, file)) mentions.push(...findMentions(tree.read(file), file));
    }
  }
  return mentions;
}

/** First arguments of `new KvsError(`, and members of unions called `…ErrorCode`. */
function findMentions(text: string, file: string): Mention[] {
  const mentions: Mention[] = [];
  for (const match of text.matchAll(THROWN)) {
    const position = match.index + match[0].lastIndexOf(match[1]!);
    mentions.push({ code: match[1]!, file, line: lineAt(text, position) });
  }
  for (const union of text.matchAll(UNION)) {
    for (const member of union[1]!.matchAll(/"([^"]+)"/g)) {
      const position = union.index + union[0].indexOf(union[1]!) + member.index;
      mentions.push({ code: member[1]!, file, line: lineAt(text, position) });
    }
  }
  return mentions;
}

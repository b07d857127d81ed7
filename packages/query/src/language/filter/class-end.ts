/** The position behind the class that begins at `from`; a "]" in its first place belongs to it. */
export function classEnd(pattern: string, from: number): number {
  let at = from + 1;
  if (pattern[at] === "^") at++;
  if (pattern[at] === "]") at++;
  while (at < pattern.length && pattern[at] !== "]") {
    const isNamed = pattern.startsWith("[:", at) && pattern.includes(":]", at + 2);
    if (isNamed) at = after(pattern, ":]", at + 2);
    else at += pattern[at] === "\\" ? 2 : 1;
  }
  return Math.min(at + 1, pattern.length);
}

function after(pattern: string, mark: string, from: number): number {
  const found = pattern.indexOf(mark, from);
  return found === -1 ? pattern.length : found + mark.length;
}

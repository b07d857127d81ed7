/** The position behind the class that begins at `from`; a "]" in its first place belongs to it. */
export function classEnd(pattern: string, from: number): number {
  let at = from + 1;
  if (pattern[at] === "^") at++;
  if (pattern[at] === "]") at++;
  while (at < pattern.length && pattern[at] !== "]") {
    const nameEnd = pattern.startsWith("[:", at) ? pattern.indexOf(":]", at + 2) : -1;
    if (nameEnd !== -1) at = nameEnd + 2;
    else at += pattern[at] === "\\" ? 2 : 1;
  }
  return Math.min(at + 1, pattern.length);
}

/**
 * Knows the work that exists only in this tab, such as an edited document or a running import, and asks before it is lost.
 *
 * 1. `route.ts` asks before the route changes, whether by a link, a tab or the browser's Back.
 * 2. The browser asks before the page is closed or reloaded.
 * 3. The console asks before a logout. If a login ends by itself, the page stays while the user logs in again.
 */
import { useLayoutEffect } from "preact/hooks";

interface Work {
  /** A sentence that says what would be lost. */
  readonly warning: string;
  /** Whether it is kept while other routes are shown. */
  readonly outlivesRoute?: boolean;
}

const HELD = new Set<Work>();

/** Guards a component's work for as long as there is a warning, such as "The import is still running." */
export function useUnsavedWork(warning: string | false | undefined): void {
  useLayoutEffect(() => (warning ? holdWork({ warning }) : undefined), [warning]);
}

/** Guards some work until the result is called. */
export function holdWork(work: Work): () => void {
  HELD.add(work);
  return () => void HELD.delete(work);
}

export function hasUnsavedWork(): boolean {
  return HELD.size > 0;
}

/** Call it when a session has ended. */
export function forgetUnsavedWork(): void {
  HELD.clear();
}

/** Whether nothing would be lost, or the user accepts the loss. */
export function mayLeave(what: "route" | "session"): boolean {
  const lost = [...HELD].filter(({ outlivesRoute }) => what === "session" || !outlivesRoute);
  if (lost.length === 0) return true;
  const warnings = [...new Set(lost.map(({ warning }) => warning))].join(" ");
  return confirm(`${warnings} ${what === "route" ? "Leave" : "Log out"} anyway?`);
}

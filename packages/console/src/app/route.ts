/** The state of the console is in the hash of its URL, as in `#/data/shop/people?tab=indexes`, so that Back and reload work. */
import { useLayoutEffect, useMemo, useState } from "preact/hooks";
import { hasUnsavedWork, mayLeave } from "./unsaved-work.ts";

export interface Route {
  /** Decoded. The first one names the page. */
  readonly segments: readonly string[];
  readonly query: ReadonlyMap<string, string>;
}

/** Members that are `undefined` or empty are left out. */
type Query = Readonly<Record<string, string | undefined>>;

export function parseRoute(hash: string): Route {
  const [, path = "", query = ""] = /^#?\/?([^?]*)\??(.*)$/s.exec(hash)!;
  const segments = path === "" ? [] : path.split("/").map(decode);
  return { segments, query: new Map(new URLSearchParams(query)) };
}

/** For the `href` of a link. Whatever the names are, it leads to a page of the console. */
export function hrefOf(segments: readonly string[], query: Query = {}): string {
  const given = Object.entries(query).filter((pair): pair is [string, string] => Boolean(pair[1]));
  const search = new URLSearchParams(given).toString();
  const path = segments.map((segment) => encodeURIComponent(segment.toWellFormed())).join("/");
  return `#/${path}${search === "" ? "" : `?${search}`}`;
}

/**
 * Goes to what `hrefOf` has made, unless the user prefers to keep unsaved work. `isReplacing` is for a page that only
 * records its state in the URL: Back skips the present state, and nothing is asked.
 */
export function navigate(href: string, { isReplacing = false } = {}): void {
  if (!isReplacing && !mayGoTo(href)) return;
  shown.hash = hashOf(href);
  if (isReplacing) location.replace(href);
  else location.assign(href);
}

/** The route that the user has agreed to. */
const shown = { hash: "" };

/** Makes links, Back and the closing of the page ask about unsaved work. Call it before anything else listens to the route. */
export function guardNavigation(): void {
  shown.hash = location.hash;
  addEventListener("click", (event) => {
    const href = (event.target as Element).closest("a[href^='#']")?.getAttribute("href");
    if (!href || event.ctrlKey || event.metaKey || event.shiftKey) return;
    if (mayGoTo(href)) shown.hash = hashOf(href);
    else event.preventDefault();
  });
  // Back cannot be canceled, but the old URL is in place again before any component reads it.
  addEventListener("hashchange", () => {
    if (mayGoTo(location.hash)) shown.hash = location.hash;
    else history.pushState(null, "", shown.hash || "#");
  });
  addEventListener("beforeunload", (event) => hasUnsavedWork() && event.preventDefault());
}

function mayGoTo(href: string): boolean {
  return hashOf(href) === shown.hash || mayLeave("route");
}

function hashOf(href: string): string {
  return new URL(href, location.href).hash;
}

/** Changes some members of the query, and keeps the rest of the route. */
export function changeQuery(changes: Query, options?: { readonly isReplacing?: boolean }): void {
  const { segments, query } = parseRoute(location.hash);
  navigate(hrefOf(segments, { ...Object.fromEntries(query), ...changes }), options);
}

/** The present route. */
export function useRoute(): Route {
  const [hash, setHash] = useState(location.hash);
  useLayoutEffect(() => {
    const follow = (): void => setHash(location.hash);
    addEventListener("hashchange", follow);
    follow();
    return () => removeEventListener("hashchange", follow);
  }, []);
  return useMemo(() => parseRoute(hash), [hash]);
}

/** People edit URLs, and leave a "%" that encodes nothing. */
function decode(segment: string): string {
  try {
    return decodeURIComponent(segment);
  } catch {
    return segment;
  }
}

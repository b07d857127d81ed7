/** The state of the console is in the hash of its URL, as in `#/data/shop/people?tab=indexes`, so that Back and reload work. */
import { useLayoutEffect, useMemo, useState } from "preact/hooks";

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

/** Goes to what `hrefOf` has made. With `isReplacing`, Back skips the present state. */
export function navigate(href: string, { isReplacing = false } = {}): void {
  if (isReplacing) location.replace(href);
  else location.assign(href);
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

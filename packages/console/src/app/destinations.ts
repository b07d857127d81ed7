/** The places to which the dialog "Go to" leads, and their order for a typed text. */
import { isApiError } from "../api/api-error.ts";
import { type Api, path } from "../api/api.ts";
import { compareSystemLast } from "../api/system-collections.ts";
import type { IconName } from "../ui/icon.tsx";

/** Each database costs a request, and a server with tenants may have thousands. */
export const DATABASES_MAX = 30;

export interface Destination {
  readonly title: string;
  /** Present for a collection. */
  readonly database?: string;
  readonly icon: IconName;
  readonly segments: readonly string[];
}

/** Empty if the role may not list them. */
export async function listNames(
  api: Api,
  database: string | undefined,
  signal: AbortSignal,
): Promise<string[]> {
  try {
    if (database === undefined) return await api.get<string[]>("/databases", { signal });
    const collections = await api.get<{ name: string }[]>(
      path`/databases/${database}/collections`,
      { signal },
    );
    const names = collections.map(({ name }) => name);
    return names.toSorted(compareSystemLast);
  } catch (error) {
    if (isApiError(error, "FORBIDDEN")) return [];
    throw error;
  }
}

/** The databases whose collections are offered. The open one comes first, and `shop/` adds one that would not fit. */
export function databasesToSearch(
  all: readonly string[],
  open: string | undefined,
  typed: string,
): string[] {
  const first = all
    .toSorted((one, other) => Number(other === open) - Number(one === open))
    .slice(0, DATABASES_MAX);
  const named = all.filter((name) => typed.startsWith(`${name}/`) || typed.startsWith(`${name}.`));
  return [...new Set([...first, ...named])];
}

/** The destinations that contain every typed word. Whole names come first, then beginnings; otherwise the order is kept. */
export function matching(all: readonly Destination[], typed: string): Destination[] {
  const words = typed
    .toLowerCase()
    .split(/[\s./]+/)
    .filter(Boolean);
  const last = words.at(-1) ?? "";
  const rankOf = ({ title }: Destination): number => {
    const name = title.toLowerCase();
    return [name === last, name.startsWith(last), name.includes(last), true].indexOf(true);
  };
  return all
    .filter(({ title, database = "" }) =>
      words.every((word) => `${database} ${title}`.toLowerCase().includes(word)),
    )
    .toSorted((one, other) => rankOf(one) - rankOf(other));
}

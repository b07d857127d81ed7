import { useLoad } from "./use-load.ts";

/**
 * Whether the server says that the caller may change nothing in a collection, or without one in the whole database.
 * It is false until the answer has come.
 */
export function useReadOnly(place: {
  readonly database: string;
  readonly collection?: string;
}): boolean {
  const { database, collection } = place;
  const { value } = useLoad(
    (api, signal) =>
      api.get<{ mayWrite: boolean }>("/me", { query: { database, collection }, signal }),
    [database, collection],
  );
  return value?.mayWrite === false;
}

import { type DocumentValue, toPlain } from "@kvs/codec/internal";
import type { CollectionDescription, Database } from "@kvs/protocol";
import { executorOf } from "./collection-copy.ts";

/** As `Database.collections`, with the `sizes` that the caller may see. */
export async function listWithSizes(
  database: Database,
  name?: string,
): Promise<CollectionDescription[]> {
  const request = { type: "collections", name, hasSizes: true } as const;
  const found = await executorOf(database).execute(request, {});
  return found.map(({ sizes, ...rest }) => ({
    ...(toPlain(rest as unknown as DocumentValue) as unknown as CollectionDescription),
    ...(sizes && { sizes }),
  }));
}

import { type Contender } from "../suite.ts";
import { type OpenDocuments } from "./document-stores.ts";
import { readPlaces } from "./places.ts";
import { type Workload } from "./workloads.ts";

/** A workload on a database that is opened for it. */
export function contender(open: OpenDocuments, workload: Workload): Contender {
  let sample: Awaited<ReturnType<Workload>>;
  return {
    prepare: async (context) => {
      const store = await context.subjects.open(open, context);
      if (typeof store === "string") return { type: "unavailable", reason: store };
      const dispose = (): Promise<void> => context.subjects.release(store);
      try {
        sample = await workload(store, readPlaces(context.isQuick));
      } catch (error) {
        await dispose();
        throw error;
      }
      return { type: "ready", dispose, ...(store.note !== undefined && { note: store.note }) };
    },
    run: (context) => sample(context),
  };
}

import { type Workload } from "../workload.ts";
import { Bank } from "./bank.ts";
import { Counters } from "./counters.ts";
import { Documents } from "./documents.ts";
import { Lists } from "./lists.ts";
import { PreparedOnes } from "./prepared-ones.ts";
import { Registers } from "./registers.ts";
import { RemovedKeys } from "./removed-keys.ts";
import { Sessions } from "./sessions.ts";
import { UniqueNames } from "./unique-names.ts";

/**
 * All that clients of one database do, in its order: what comes first shows that nothing was there.
 *
 * @param prefix Of the ids of prepared transactions, which no two databases of a cluster share.
 * @param wasDropped Whether a database of this name may have been dropped before.
 */
export function createWorkloads(prefix = "prepared", wasDropped = false): readonly Workload[] {
  return [
    new Registers(),
    new RemovedKeys(),
    new UniqueNames(),
    new Documents(wasDropped),
    new Lists(),
    new Bank(),
    new Counters(),
    new Sessions(),
    new PreparedOnes(prefix),
  ];
}

/**
 * What an anonymous visitor may do: read documents under the rules, and ask for the cluster status,
 * which every client needs to find the leader.
 *
 * Rights alone are not enough, because some requests need none. For example, any account may list and
 * kill its own operations, and the visitors of one address count as one account.
 */
import { type KvsError } from "@kvs/env";
import {
  type DatabaseExecutor,
  type Grant,
  type HostedReplica,
  REQUEST_FORMATS,
  protocolError,
} from "@kvs/protocol/internal";
import { GRANTED_OPERATIONS, accessOf } from "../accounts/rights.ts";

const READS = GRANTED_OPERATIONS.filter((operation) => accessOf(operation) === "read");

/** The only grant of a visitor. It also keeps the visitor's transactions from writing. */
export function visitorGrant(database: string): Grant {
  return { access: "ruled", database, operations: READS };
}

/** The same executor, which refuses all that is not a read of data. */
export function forVisitor(inner: DatabaseExecutor): DatabaseExecutor {
  return {
    execute(request, context) {
      const { scope, kind } = REQUEST_FORMATS[request.type];
      const isRead = scope === "data" && !kind.isWrite;
      if (!isRead && request.type !== "clusterStatus") throw visitorError();
      return inner.execute(request, context);
    },
    begin: (options) => inner.begin(options),
  };
}

/** The same replica without sessions. Opening a session is a replicated write. */
export function replicaForVisitor(replica: HostedReplica): HostedReplica {
  return {
    get version() {
      return replica.version;
    },
    openSession: () => Promise.reject(visitorError()),
    outcomeOf: () => Promise.reject(visitorError()),
    relaxed: (freshness) => replica.relaxed(freshness),
  };
}

function visitorError(): KvsError {
  const message = "an anonymous visitor may only read documents; sign in for anything else";
  return protocolError("FORBIDDEN", message);
}

/**
 * `mongodump` reads a time series from `system.buckets.NAME`, and `mongorestore` inserts it there. The gateway answers both
 * with the points of `NAME`, under the caller's rights to `NAME`. Where that is no time series, the name is an ordinary one.
 */
import { type DocumentValue, documentOf, encodeDocument, entriesIn } from "@kvs/codec/internal";
import {
  type Environment,
  TurnBudget,
  isKvsError,
  quote,
  throwIfCanceled,
} from "@kvs/env/internal";
import {
  type Batches,
  CURSOR_BATCH_BYTES,
  CURSOR_BATCH_DEFAULT,
  type FoundDocument,
  type Modification,
  type TimeSeriesOptions,
  afterParts,
} from "@kvs/protocol/internal";
import type { Command, Handler, Reply, Scope } from "../command.ts";
import { BucketWriter, pointsOf } from "./buckets.ts";
import { commit, toldError } from "./commit.ts";
import type { Cursors } from "./cursors.ts";
import { errorMembers, numberedError, unsupported } from "./errors.ts";
import { collectionOf, membersOf } from "./members.ts";
import { queryOf } from "./query.ts";
import { BUCKETS_PREFIX } from "./time-series.ts";
import { type Writes, onErrorOf } from "./writes.ts";

/** Small buckets are gathered until their points are as many, or as long, so that they share a commit. */
const GATHERED_POINTS = 1000;
const GATHERED_BYTES: number = 1 << 20;

/** The time series whose buckets a command names. */
interface Series {
  readonly collection: string;
  readonly options: TimeSeriesOptions;
  readonly isCollated: boolean;
}

type BucketHandler = (command: Command, scope: Scope, series: Series) => Promise<Reply>;

/** A handler that passes the commands for buckets to `ofBuckets`, and all others to `usual`. */
export function orOfBuckets(usual: Handler, ofBuckets: BucketHandler): Handler {
  const choose = async (command: Command, scope: Scope, collection: string): Promise<Reply> => {
    const request = { type: "collections", name: collection } as const;
    const [found] = await scope.executor.execute(request, scope.context);
    const { timeseries: options, collation } = found?.options ?? {};
    if (options === undefined) return usual(command, scope);
    return ofBuckets(command, scope, { collection, options, isCollated: collation !== undefined });
  };
  return (command, scope) => {
    const name = collectionOf(command);
    return name.startsWith(BUCKETS_PREFIX)
      ? choose(command, scope, name.slice(BUCKETS_PREFIX.length))
      : usual(command, scope);
  };
}

export class BucketCommands {
  readonly #environment: Environment;
  readonly #writes: Writes;
  readonly #cursors: Cursors;

  constructor(environment: Environment, writes: Writes, cursors: Cursors) {
    this.#environment = environment;
    this.#writes = writes;
    this.#cursors = cursors;
  }

  /**
   * A bucket that cannot be read is a write error, and none of its points is stored. The commits depend on the command
   * alone, so a driver may repeat it.
   */
  readonly insert: BucketHandler = async (command, scope, { collection, options }) => {
    const turns = TurnBudget.of(this.#environment.clock);
    const buckets = await this.#writes.readList(command, "documents", (bucket) => bucket);
    const writeErrors: Reply[] = [];
    let operations: Modification[] = [];
    let [n, gatheredBytes, writtenCount] = [0, 0, 0];
    const write = async (): Promise<void> => {
      if (operations.length === 0) return;
      const request = { type: "modify", collection, operations, onError: "stop" } as const;
      const { errors: [failure] = [] } = await commit(scope, request, writtenCount);
      if (failure !== undefined) {
        writtenCount += failure.index;
        const { code, errmsg } = errorMembers(failure);
        throw numberedError(
          code,
          `a point in a time series bucket was rejected: ${String(errmsg)}`,
        );
      }
      [writtenCount, operations, gatheredBytes] = [writtenCount + operations.length, [], 0];
    };
    try {
      for (const [index, bucket] of buckets.entries()) {
        throwIfCanceled(command.signal);
        const points = await pointsOf(bucket, options, turns).catch((error: unknown) => {
          if (!isKvsError(error)) throw error;
          const { code, message, details } = error;
          const told = toldError({ index, code, message, details }, writeErrors.length);
          writeErrors.push({ index, ...errorMembers(told) });
        });
        if (points === undefined && onErrorOf(membersOf(command), scope) === "stop") break;
        if (points === undefined) continue;
        n++;
        for (const point of points) {
          operations.push(this.#writes.insertion(point));
          gatheredBytes += point.length;
          if (operations.length === GATHERED_POINTS || gatheredBytes >= GATHERED_BYTES)
            await write();
        }
      }
      await write();
    } catch (error) {
      throw afterParts(error, writtenCount);
    }
    return { n, writeErrors: writeErrors.length > 0 ? writeErrors : undefined };
  };

  readonly find: BucketHandler = (command, scope, { collection, options, isCollated }) => {
    const members = membersOf(command);
    members.refuse("sort", "projection", "skip", "limit", "min", "max", "tailable");
    const given = members.filled("filter") && members.value("filter");
    const filter = given === undefined ? undefined : encodeDocument(ofPoints(given, options));
    const query = queryOf(members, members, { filter });
    const namespace = `${command.database}.${collectionOf(command)}`;
    const batchSize = members.integer("batchSize");
    return this.#cursors.start(command, scope, { namespace, batchSize }, async (context) => {
      const points = await scope.executor.execute({ type: "find", collection, query }, context);
      return this.#bucketsOf(
        points,
        new BucketWriter(this.#environment.random, options, isCollated),
      );
    });
  };

  #bucketsOf(points: Batches<FoundDocument>, writer: BucketWriter): Batches<FoundDocument> {
    const turns = TurnBudget.of(this.#environment.clock);
    let isRead = false;
    return {
      next: async (itemsMax) => {
        while (writer.buckets.length === 0 && !isRead) {
          const { items, isEnd } = await points.next(CURSOR_BATCH_DEFAULT, CURSOR_BATCH_BYTES);
          for (const { data } of items) await writer.add(data, turns);
          isRead = isEnd;
          await (isRead ? writer.closeAll(turns) : turns.wait());
        }
        const items = writer.buckets.splice(0, itemsMax).map((data) => ({ data }));
        const heldBytes = writer.buckets.reduce(
          (sum, { length }) => sum + length,
          writer.openBytes,
        );
        return { items, isEnd: isRead && writer.buckets.length === 0, heldBytes };
      },
      close: () => points.close(),
    };
  }
}

/** `mongodump --query` takes conditions on the series alone, and sends them with `meta` for the name of its field. */
function ofPoints(filter: DocumentValue, { metaField }: TimeSeriesOptions): DocumentValue {
  return documentOf(
    entriesIn(filter).map(([path, condition]) => {
      if (metaField !== undefined && /^meta(?:\.|$)/u.test(path))
        return [metaField + path.slice("meta".length), condition];
      throw unsupported(
        `filtering time series buckets by ${quote(path)}`,
        "query the time series itself",
      );
    }),
  );
}

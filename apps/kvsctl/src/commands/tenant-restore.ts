/**
 * `kvsctl tenant restore` replaces the data of one tenant by those of a moment. Its accounts and quotas stay as they are.
 *
 * 1. The whole store is restored into a scratch folder, while the tenant works.
 * 2. The tenant is suspended, so that it never sees a part of its data, and its database is replaced.
 * 3. It gets its state back. After an interruption it stays suspended until a restore succeeds.
 */
import { join } from "node:path";
import type { RestoredBackup } from "@kvs/archive";
import { createNodeEnvironment } from "@kvs/node";
import {
  type Database,
  type MoveProgress,
  type TenantDescription,
  checkTenantChange,
} from "@kvs/protocol/internal";
import { askPerson } from "../ask-person.ts";
import {
  CommandFailure,
  type Invocation,
  callersPath,
  inDatabase,
  withDatabase,
  withUrlDatabase,
} from "../invocation.ts";
import { DatabaseCopy } from "../tenants/database-copy.ts";
import { newLogin, takeStep } from "../tenants/move-tenant.ts";
import { withTarget } from "./backups.ts";
import {
  type Job,
  restoreStore,
  shortHash,
  withRestored,
  withScratch,
} from "./restore-collection.ts";
import { type RestoreFlags, asOf, noteDoubts } from "./restore.ts";
import { connectAs, withoutLogin } from "./tenant-move.ts";

export interface TenantRestoreFlags extends RestoreFlags {
  readonly source?: string;
  readonly yes?: boolean;
}

/** What a restore reads of a tenant's record: docs/formats/accounts.md. */
interface StoredTenant extends Pick<TenantDescription, "id" | "state"> {
  readonly move?: { readonly phase: string };
}

export function restore(
  invocation: Invocation,
  name: string,
  flags: TenantRestoreFlags,
): Promise<void> {
  const { output } = invocation;
  const original = flags.source ?? name;
  for (const each of [name, original]) checkTenantChange({ action: "change", name: each });
  return withTarget(output, flags, (source, progress) =>
    withDatabase(inDatabase(invocation, name), async (live) => {
      const { id } = requireHere(await live.tenants().get(name));
      await confirm(name, flags);
      const folder = `kvs-restore-${shortHash([source.target.url, name, id])}`;
      const scratch = join(callersPath(flags.scratchDir ?? "."), folder);
      const job = { environment: createNodeEnvironment(), source, progress, flags, scratch };
      const { restored, collections } = await withScratch(job, async () => {
        const store = await restoreStore(job);
        noteDoubts(progress, store);
        const record = await withRestored(job, store, "_cluster", (cluster) =>
          cluster.kv.get<StoredTenant>(["tenants", original]),
        );
        requireSame(original, record, flags.source === undefined ? id : undefined, store);
        const names = await withRestored(job, store, original, (old) =>
          replace(invocation, job, old, live),
        );
        return { restored: store, collections: names };
      });
      progress.clear();
      const { version, timeMs, timeline } = restored;
      if (output.isJson) return output.value({ name, collections, version, timeMs, timeline });
      await output.say(
        `restored the tenant ${name} with the data of ${original} ${asOf(restored)}`,
      );
    }),
  );
}

function requireHere(tenant: TenantDescription): TenantDescription {
  const { name, state, movedTo } = tenant;
  if (state === "moved")
    throw new CommandFailure(`the tenant ${name} has moved to ${movedTo}; restore it there`);
  if (state !== "dropping") return tenant;
  throw new CommandFailure(
    `the tenant ${name} is being deleted; finish with kvsctl tenant delete, and then create it again`,
  );
}

async function confirm(name: string, { yes }: TenantRestoreFlags): Promise<void> {
  if (yes === true) return;
  const question = `This replaces all data of the tenant ${name}. Type its name to confirm: `;
  if ((await askPerson(question, "add --yes to replace the tenant's data", false)) !== name)
    throw new CommandFailure("the name does not match; nothing was restored");
}

/** An earlier tenant of the same name may have been another customer. @param id `undefined` if any tenant will do. */
function requireSame(
  name: string,
  record: StoredTenant | undefined,
  id: string | undefined,
  restored: RestoredBackup,
): void {
  const isPartial = record?.move?.phase === "arriving" || record?.move?.phase === "restoring";
  if (record === undefined || record.state === "dropping" || isPartial) {
    const advice = "choose another time with --at, or another tenant with --source";
    throw new CommandFailure(
      `the backup has no complete tenant ${name} ${asOf(restored)}; ${advice}`,
    );
  }
  if (id === undefined || record.id === id) return;
  throw new CommandFailure(
    `the tenant ${name} in the backup is a different tenant of the same name, ` +
      `either an earlier one or from another cluster; to restore its data into this tenant anyway, add --source ${name}`,
  );
}

/** @returns The names of the collections. */
async function replace(
  { options }: Invocation,
  { progress }: Job,
  old: Database,
  live: Database,
): Promise<string[]> {
  const { name } = live;
  const { password, verifier } = await newLogin(createNodeEnvironment());
  const begin = (): Promise<MoveProgress> =>
    takeStep(live, { action: "beginRestore", name, verifier });
  let begun = await begin();
  try {
    while (!begun.isEnforced) begun = await begin(); // an earlier write still runs
    const url = withUrlDatabase(withoutLogin(options.url), name);
    await using written = await connectAs(options, url, { user: begun.user!, password });
    const copy = new DatabaseCopy(old, written, (text) => progress.show(text));
    await copy.catchUp();
    await copy.finish();
    await takeStep(live, { action: "endRestore", name, attempt: begun.attempt });
    return copy.collections;
  } catch (error) {
    progress.note(`kvsctl: the tenant ${name} stays suspended until it is restored successfully`);
    throw error;
  }
}

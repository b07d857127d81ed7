/**
 * A copy of the source's table of leads, so that a reader can convert dates without a restore.
 *
 * 1. The last object in a timeline's folder `leads/` is in force. A change of the table is a
 *    commit, so its object is named after the log segment that was the newest one then.
 * 2. Only the writer that has won that segment stores the object.
 * 3. A source that never had a lead stores nothing.
 */
import { type Leads } from "@kvs/txn/internal";
import { type BackupSource } from "./backup-source.ts";
import { type LeadsRecord, nameOf, timelineOf } from "./layout.ts";
import type { LogHead } from "./log-shipper.ts";
import { type TargetClient } from "./target-client.ts";

/** Keeps the target's copy current. */
export class LeadsUploader {
  /** The source's table at the latest `update`. */
  leads: Leads = [];
  readonly #source: BackupSource;
  readonly #target: TargetClient;
  #uploaded: { readonly timelineId: string; readonly text: string } | undefined;

  constructor(source: BackupSource, target: TargetClient) {
    this.#source = source;
    this.#target = target;
  }

  /** Call it whenever the end of the log is new to this writer. */
  async update(head: LogHead): Promise<void> {
    if (this.#source.leads === undefined) return;
    const { timeline, timelineId, segment } = head;
    this.leads = await this.#source.leads();
    const record: LeadsRecord = { leads: this.leads };
    const text = JSON.stringify(record);
    const known = this.#uploaded?.timelineId === timelineId ? this.#uploaded.text : NO_LEADS;
    if (text === known) return;
    const name = nameOf("leads", timeline, segment + 1);
    // If the name is taken, the next segment gives another one.
    if (await this.#target.createRecord(name, head, record)) this.#uploaded = { timelineId, text };
  }
}

const NO_LEADS = JSON.stringify({ leads: [] satisfies Leads });

/** Returns the name of the object that is in force in each timeline. */
export async function findLeads(target: TargetClient): Promise<Map<number, string>> {
  const names = new Map<number, string>();
  for await (const name of target.list("leads/")) names.set(timelineOf(name), name);
  return names;
}

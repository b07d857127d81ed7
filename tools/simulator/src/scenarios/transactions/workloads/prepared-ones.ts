import { isKvsError } from "@kvs/env";
import { type Client } from "../client.ts";
import { type Workload } from "../workload.ts";

/** Transactions that are prepared, and decided a little later, or in another life. */
export class PreparedOnes implements Workload {
  readonly weight = 1;
  readonly #undecided: string[] = [];

  async step(client: Client): Promise<void> {
    const { random } = client;
    if (random.chance(0.3)) await this.#decideOlder(client);
    const globalId = `own/${client.notes.next()}`;
    if (!(await prepareSome(client, globalId))) return;
    await client.pause();
    if (random.chance(0.4)) this.#undecided.push(globalId);
    else await decide(client, globalId);
  }

  async #decideOlder(client: Client): Promise<void> {
    const known = client.live.transactions.prepared.inDoubt().map(({ globalId }) => globalId);
    const globalId = this.#undecided.shift();
    if (globalId !== undefined && known.includes(globalId)) await decide(client, globalId);
  }
}

/** Reads and writes a little, and prepares. @returns Whether it is prepared. */
async function prepareSome(client: Client, globalId: string): Promise<boolean> {
  const { random, live, notes, knobs } = client;
  const tx = client.begin({}, notes.next());
  try {
    await tx.get(`r/${random.below(knobs.registers)}`);
    if (random.chance(0.3)) await tx.scan({ from: "r/0", to: `r/${1 + random.below(8)}` });
    await client.pause();
    await tx.put(`r/${random.below(knobs.registers)}`, "prepared");
    await tx.put(`g/${globalId}`, "");
    live.deps.set(globalId, tx);
    await live.prepare(globalId, "own");
    notes.count("prepared");
    return true;
  } catch (error) {
    await tx.rollback();
    client.noteFailure(error, tx);
    return false;
  } finally {
    live.deps.delete(globalId);
  }
}

/** Decides, sometimes twice; the other decision must be refused then. */
async function decide(client: Client, globalId: string): Promise<void> {
  const { random, live, notes } = client;
  const isCommit = random.chance(0.6);
  try {
    await (isCommit ? live.commit(globalId) : live.rollback(globalId));
    if (random.chance(0.3)) await (isCommit ? live.commit(globalId) : live.rollback(globalId));
    if (random.chance(0.3)) {
      const { prepared } = live.transactions;
      const answer = await codeOf(
        isCommit ? prepared.rollback(globalId) : prepared.commit(globalId),
      );
      notes.require(
        answer === "TXN_PREPARED_DECIDED",
        `two-phase: ${globalId} was decided, and decided otherwise with ${answer}`,
      );
    }
    if (random.chance(0.3)) await live.forget(globalId);
  } catch (error) {
    if (!isKvsError(error) || error.outcome !== "none" || !error.retryable) throw error;
  }
}

async function codeOf(call: Promise<unknown>): Promise<string> {
  try {
    await call;
    return "no error";
  } catch (error) {
    if (!isKvsError(error)) throw error;
    if (error.code !== "TXN_PREPARED_DECIDED") throw error;
    return error.code;
  }
}

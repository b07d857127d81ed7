/**
 * Moves a tenant to another cluster. The server's tenant-moves.ts has the steps, and says why they are safe.
 *
 * 1. The data are copied, and brought up to date in rounds, while the tenant works.
 * 2. Once a round is short, the old cluster stops the tenant's writes for a last round. If that takes too long, the writes
 *    go on, and the move tries again.
 * 3. The tenant leaves the old cluster, and is activated in the new one.
 *
 * Nothing is kept outside the clusters. A repeated move copies all data again, unless the tenant has left already.
 */
import { toHex } from "@kvs/codec/internal";
import { type Clock, type Environment, hashesOf, sleep } from "@kvs/env/internal";
import {
  type Database,
  type MoveProgress,
  type MoveStep,
  SCRAM_ITERATIONS_MIN,
  type ScramVerifier,
  scramVerifier,
} from "@kvs/protocol/internal";
import { executorOf } from "../collection-copy.ts";
import { CommandFailure } from "../invocation.ts";
import { DatabaseCopy } from "./database-copy.ts";

/** How often the move tries to find a moment for its pause. */
const TRIES_MAX = 10;
/** A round that takes no longer is not worth another one. */
const SHORT_ROUND_MS = 100;
/** Between two looks at what the move waits for. */
const LOOK_MS = { index: 250, prepared: 20 } as const;

export interface Move {
  readonly environment: Environment;
  readonly name: string;
  /** The tenant's database in the old cluster, as an administrator. */
  readonly source: Database;
  /** Any database of the new cluster, as an administrator. */
  readonly target: Database;
  /** Opens the tenant's database in the new cluster. The move closes it. */
  readonly connectAs: (user: string, password: string) => Promise<Database>;
  /** What the old cluster tells the tenant's clients afterwards. */
  readonly address: string;
  /** How long the last round may take. */
  readonly pauseMsMax: number;
  readonly show: (text: string) => void;
}

export interface Moved {
  readonly address: string;
  /** For how long neither cluster took writes. Absent if an earlier command had made the tenant leave. */
  readonly pausedMs?: number;
}

export async function moveTenant(move: Move): Promise<Moved> {
  const { environment, name, source, target, address } = move;
  const begun = await takeStep(source, { action: "begin", name });
  if (begun.movedTo !== undefined) {
    await activate(move, begun);
    return { address: begun.movedTo };
  }
  const { password, verifier } = await newLogin(environment);
  const receive = ({ parcel }: MoveProgress): Promise<MoveProgress> =>
    takeStep(target, { action: "receive", name, parcel, verifier });
  let received = await receive(begun);
  while (!received.isEnforced) received = await receive(begun); // a write of an earlier attempt still runs
  const written = await move.connectAs(received.user!, password);
  const attempt = new Attempt(move, begun.attempt, written, receive);
  try {
    const pausedAtMs = await attempt.copyUntilPaused();
    await activate(move, await attempt.step("leave", address));
    return { address, pausedMs: Math.ceil(environment.clock.monotonicMs() - pausedAtMs) };
  } catch (error) {
    // It changes nothing once the tenant has left. If it fails, the next command ends the pause.
    await attempt.step("unpause").catch(() => undefined);
    throw error;
  } finally {
    await written.close();
  }
}

/** Makes a tenant that has left usable again in the old cluster. */
export async function takeBackTenant(source: Database, name: string): Promise<void> {
  await takeStep(source, { action: "takeBack", name });
}

async function activate({ name, target }: Move, { parcel, movedTo }: MoveProgress): Promise<void> {
  await takeStep(target, { action: "activate", name, parcel }).catch((error: unknown) => {
    const what =
      `the tenant ${name} has moved to ${movedTo}, ` +
      `but could not be activated there: ${(error as Error).message}`;
    throw new CommandFailure(`${what}\n  run the command again, with that cluster as --to`, {
      cause: error,
    });
  });
}

/** For the user who writes a copy. Its password is random, so the fewest iterations protect it well enough. */
export async function newLogin(
  environment: Environment,
): Promise<{ password: string; verifier: ScramVerifier }> {
  const [hashes, password] = [
    hashesOf(environment),
    toHex(environment.random.fill(new Uint8Array(20))),
  ];
  const verifier = await scramVerifier(hashes, environment.random, password, SCRAM_ITERATIONS_MIN);
  return { password, verifier };
}

export async function takeStep(database: Database, step: MoveStep): Promise<MoveProgress> {
  return executorOf(database).execute({ type: "moveTenant", step }, {});
}

class Attempt {
  readonly #move: Move;
  readonly #clock: Clock;
  readonly #number: number;
  readonly #copy: DatabaseCopy;
  readonly #receive: (from: MoveProgress) => Promise<unknown>;
  /** Why the last try has failed. */
  #obstacle = "";

  constructor(
    move: Move,
    number: number,
    written: Database,
    receive: (from: MoveProgress) => Promise<unknown>,
  ) {
    this.#move = move;
    this.#clock = move.environment.clock;
    this.#number = number;
    this.#copy = new DatabaseCopy(move.source, written, move.show);
    this.#receive = receive;
  }

  step(action: MoveStep["action"], movedTo?: string): Promise<MoveProgress> {
    const { source, name } = this.#move;
    return takeStep(source, { action, name, attempt: this.#number, movedTo });
  }

  /** Ends with a complete copy of a tenant that is paused. @returns When the pause began. */
  async copyUntilPaused(): Promise<number> {
    await this.#copy.followChanges();
    for (let tries = 0; tries < TRIES_MAX; tries++) {
      if (!(await this.#comeClose())) continue;
      const pausedAtMs = this.#clock.monotonicMs();
      if (!(await this.#pauseInTime())) continue;
      await this.#copy.finish();
      return pausedAtMs;
    }
    const { name, pauseMsMax } = this.#move;
    throw new CommandFailure(
      `the tenant ${name} was not moved, because a pause of ${pauseMsMax} ms is too short: ${this.#obstacle}`,
    );
  }

  /** Makes rounds for as long as they get shorter. @returns Whether the next one may fit into the pause. */
  async #comeClose(): Promise<boolean> {
    const { pauseMsMax, show } = this.#move;
    for (let lastMs = Infinity; ;) {
      const beganMs = this.#clock.monotonicMs();
      const isComplete = await this.#copy.catchUp();
      const tookMs = this.#clock.monotonicMs() - beganMs;
      if (this.#copy.isBuildingIndex) {
        show("waiting for an index that the tenant is building");
        await sleep(this.#clock, LOOK_MS.index);
      } else if (isComplete && (tookMs <= SHORT_ROUND_MS || tookMs >= lastMs)) {
        this.#obstacle = TOO_FAST;
        return tookMs <= pauseMsMax;
      } else if (isComplete) lastMs = tookMs;
    }
  }

  /** If the last round is late or incomplete, the tenant writes again. */
  async #pauseInTime(): Promise<boolean> {
    const late = new AbortController();
    const { promise: timeout, resolve } = Promise.withResolvers<false>();
    const timer = this.#clock.schedule(this.#move.pauseMsMax, () => resolve(false));
    const round = this.#lastRound(late.signal);
    if (await Promise.race([round, timeout]).finally(() => timer.cancel())) return true;
    late.abort();
    await this.step("unpause");
    await round;
    await this.step("unpause"); // the first one may have overtaken the pause
    return false;
  }

  async #lastRound(late: AbortSignal): Promise<boolean> {
    const paused = await this.step("pause");
    if (!paused.isEnforced || late.aborted) {
      this.#obstacle = "a write in progress did not finish in time; try again later";
      return false;
    }
    if (!(await this.#untilDecided(late))) return false;
    this.#obstacle = TOO_FAST;
    // An account that the new cluster refuses must show before the tenant leaves.
    const [isComplete] = await Promise.all([this.#copy.catchUp(), this.#receive(paused)]);
    return isComplete && !this.#copy.isBuildingIndex;
  }

  /** A transaction that was prepared before the pause can still commit. The list does not say in which database. */
  async #untilDecided(late: AbortSignal): Promise<boolean> {
    const inDoubt = async (): Promise<string[]> =>
      (await this.#move.source.inDoubt()).map(({ globalId }) => globalId);
    for (let earlier = await inDoubt(); earlier.length > 0;) {
      this.#obstacle = `the prepared transaction ${earlier[0]} is in doubt; see: kvsctl txn list`;
      if (late.aborted) return false;
      await sleep(this.#clock, LOOK_MS.prepared);
      const now = new Set(await inDoubt());
      earlier = earlier.filter((id) => now.has(id));
    }
    return true;
  }
}

const TOO_FAST =
  "the tenant's data changes faster than it can be copied; lower its request quota, or raise --max-pause";

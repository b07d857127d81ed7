/**
 * One model for all features: a workload that draws collections, indexes, writes and reads, and compares each answer with
 * plain data in memory. It runs on an embedded database and on a cluster, under their faults.
 *
 *   collection-kinds.ts ─┐                          ┌─ writes.ts ─▶ state.ts ─▶ timeline.ts
 *   features.ts ─────────┴─▶ subject.ts ◀─ turn.ts ─┴─ the reads and steps of each feature
 *
 * 1. Each subject has a drawn kind of collection and a drawn set of features, which add fields, indexes and requests.
 *    The first subject may have a twin of the same name in a second database.
 * 2. A step takes a subject that nobody holds. It first settles a write whose answer was lost (settle.ts).
 * 3. Other steps build and drop indexes, whoever holds their subject.
 * 4. The audit goes on with steps until the run has reached the states that its focus requires, and fails if it cannot.
 */
import { type Random, pick, sleep } from "@kvs/env/internal";
import { type ClusterClient } from "../cluster/cluster-client.ts";
import { type Workload } from "../cluster/workload.ts";
import { changeIndex, finishBuilds } from "./change-indexes.ts";
import { COLLECTION_KINDS } from "./collection-kinds.ts";
import type { CollectionKind, Feature, Setup } from "./feature.ts";
import { CORE_FEATURES, FEATURES } from "./features.ts";
import { type Reading, followLive } from "./features/live.ts";
import { FOCUSES, type Focus, type FocusName } from "./focuses.ts";
import { compareAll, decidePrepared, repair, setUp, settle } from "./settle.ts";
import { Subject } from "./subject.ts";
import { type Shared, Turn } from "./turn.ts";
import { insertMany } from "./writes.ts";

export interface ModelOptions {
  readonly focus: FocusName;
  readonly seed: number;
  readonly isEmbedded: boolean;
  /** Whether a disk has been full, which lets the change log give up its history. */
  readonly hasBeenFull: () => boolean;
  /** Whether a version may have another date than the time in it. */
  readonly mayHaveLead: () => boolean;
}

/** Collections that are in use at one time, and subjects of a whole run. */
const COLLECTIONS_AT_ONCE = 3;
const SUBJECTS_MAX = 14;
const OWNERS = 3;
/** The documents around which a collection stays. The largest is more than a cursor's batch, and rare because a run's time grows with it. */
const SIZES = [8, 8, 15, 25, 25, 25, 25, 40, 40, 60, 60, 140];
/** A client waits this long for a subject. Then it makes another, since the holders may have died. */
const WAIT_MS = 1500;
const LOOK_MS = 25;
/** The steps that the audit takes at most, to reach what is required. */
const FURTHER_STEPS_MAX = 300;
/** Expiry looks once a second. */
const SETTLE_LOOKS_MAX = 80;
const SETTLE_MS = 250;

/** The model, and the races of its focus. Their prepared transactions hold up builds, so the model is audited first. */
export function createModelWorkloads(options: ModelOptions): Workload[] {
  return [new Model(options), ...(FOCUSES[options.focus].races?.() ?? [])];
}

/** Whether the run limits the change log to a few commits, so that feeds fall behind it. */
export function keepsFewChanges(seed: number): boolean {
  return seed % 5 === 0;
}

export class Model implements Workload {
  readonly weight: number;
  readonly #options: ModelOptions;
  readonly #shared: Shared;
  readonly #subjects: Subject[] = [];

  constructor(options: ModelOptions) {
    this.#options = options;
    this.weight = FOCUSES[options.focus].races === undefined ? 100 : 40;
    this.#shared = {
      reached: new Set(),
      recent: [],
      isCalm: false,
      hasBeenFull: options.hasBeenFull,
      mayHaveLead: options.mayHaveLead,
      keepsFewChanges: keepsFewChanges(options.seed),
    };
  }

  async step(client: ClusterClient): Promise<void> {
    const { random } = client;
    if (random.chance(0.03)) await decidePrepared(client);
    const ready = this.#subjects.filter(({ isSetUp }) => isSetUp);
    if (ready.length > 0 && random.chance(0.15))
      return changeIndex(await Turn.of(client, pick(random, ready), this.#shared));
    const subject = await this.#hold(client);
    if (subject === undefined) return;
    try {
      await this.#take(await Turn.of(client, subject, this.#shared));
    } catch (error) {
      // A full disk or an election would otherwise use up all steps within milliseconds.
      await sleep(client.environment.clock, LOOK_MS);
      throw error;
    } finally {
      subject.holder = undefined;
    }
  }

  /** Follows a live query for a while, on a node that need not take writes. */
  async follow(reading: Reading): Promise<void> {
    const subjects = this.#subjects.filter(
      ({ setup }) => !setup.isElsewhere && setup.features.some(({ name }) => name === "live"),
    );
    if (subjects.length === 0) return;
    const turn = new Turn(reading as ClusterClient, pick(reading.random, subjects), this.#shared);
    await followLive(turn);
  }

  async audit(client: ClusterClient, endPart?: () => void): Promise<string[]> {
    const { reached } = this.#shared;
    const { required } = FOCUSES[this.#options.focus];
    const isFirst = !this.#shared.isCalm;
    this.#shared.isCalm = true;
    await decidePrepared(client);
    for (const subject of this.#subjects) {
      await this.#audit(await Turn.of(client, subject, this.#shared), isFirst);
      endPart?.();
    }
    const missing = (): string[] => required.filter((state) => !reached.has(state));
    for (
      let left = FURTHER_STEPS_MAX;
      left > 0 && missing().length > 0 && client.notes.violations.length === 0;
      left--
    )
      await this.step(client).catch((error: unknown) => client.notes.refused(error));
    return client.notes.violations.length > 0
      ? []
      : missing().map((state) => `the run has never reached "${state}"`);
  }

  /** @param isThorough Whether every kind of read is asked. A second audit only compares what is stored. */
  async #audit(turn: Turn, isThorough: boolean): Promise<void> {
    const { subject, client, setup } = turn;
    subject.holder = undefined;
    for (let left = SETTLE_LOOKS_MAX; !(await settle(turn)); left--) {
      if (left === 0) return turn.broke("what is due expires", "a document is still there");
      await sleep(client.environment.clock, SETTLE_MS);
    }
    await repair(turn);
    await compareAll(turn);
    await turn.stamp();
    for (const check of subject.deferred.splice(0)) check();
    if (!subject.isSetUp || !isThorough) return;
    await finishBuilds(turn);
    for (const feature of setup.features) {
      for (const kind of feature.reads ?? [])
        await turn.read(turn.present, turn.drawRead(turn.drawFrom(), "", kind));
      await feature.audit?.(turn);
    }
  }

  async #take(turn: Turn): Promise<void> {
    const { subject, setup, random } = turn;
    const { timeline } = subject;
    if (!(await settle(turn))) return;
    await repair(turn);
    if (!subject.isSetUp) await setUp(turn);
    if (timeline.state.rows.size === 0 && random.chance(0.8))
      await turn.write({
        name: "insertMany",
        write: insertMany(turn.drawFrom(), 1 + random.below(setup.size)),
      });
    const kind = turn.choose(
      setup.features
        .flatMap(({ steps = [] }) => steps)
        .filter(({ isServerWide }) => !(isServerWide === true && turn.client.isTenant)),
      (name) => name,
    );
    await kind.take(turn);
    turn.reach(`${setup.kind.name} collection`);
    if (setup.isElsewhere) turn.reach("other database");
    if (subject.deferred.length === 0 || subject.pending !== undefined) return;
    await turn.stamp();
    for (const check of subject.deferred.splice(0)) check();
  }

  /** @returns `undefined` if none has become free. */
  async #hold({ environment, random }: ClusterClient): Promise<Subject | undefined> {
    const { isEmbedded } = this.#options;
    const isFree = ({ holder }: Subject): boolean =>
      holder === undefined || (isEmbedded && holder !== environment);
    for (let waitedMs = 0; waitedMs <= WAIT_MS; waitedMs += LOOK_MS) {
      // A pending subject may stay so for the rest of the run, and does not count.
      const settled = this.#subjects.filter(
        ({ pending, holder }) => pending === undefined || holder !== undefined,
      );
      const isShort = new Set(settled.map(({ setup }) => setup.name)).size < COLLECTIONS_AT_ONCE;
      const mayAdd = isShort || (waitedMs === WAIT_MS && !isEmbedded);
      if (mayAdd && this.#subjects.length < SUBJECTS_MAX) this.#addCollection(random);
      const free = this.#subjects.filter(isFree);
      if (free.length > 0) return Object.assign(pick(random, free), { holder: environment });
      await sleep(environment.clock, LOOK_MS);
    }
    return undefined;
  }

  #addCollection(random: Random): void {
    const { seed, isEmbedded } = this.#options;
    const focus = FOCUSES[this.#options.focus];
    const count = new Set(this.#subjects.map(({ setup }) => setup.name)).size;
    const names = focus.kinds ?? [...COLLECTION_KINDS.keys()];
    const first = focus.kinds === undefined ? seed * COLLECTIONS_AT_ONCE : 0;
    const name =
      count === 0 || focus.kinds === undefined
        ? names[(first + count) % names.length]!
        : pick(random, names);
    const kind = { name, ...COLLECTION_KINDS.get(name)!(random) };
    const features = drawFeatures(random, focus, kind);
    const indexes = features.flatMap((feature) => feature.indexes?.(random, kind) ?? []);
    const missingShare = pick(random, [0, 0.1, 0.1]);
    const owners = kind.isCrowded === true ? OWNERS : 1;
    for (let owner = 0; owner < owners; owner++) {
      const size = Math.ceil(pick(random, SIZES) / owners);
      const scope = kind.isCrowded === true ? { owner } : {};
      const setup: Setup = {
        name: `model-${count}`,
        number: this.#subjects.length,
        isElsewhere: false,
        kind,
        features,
        indexes,
        scope,
        missingShare,
        size,
        isEmbedded,
      };
      this.#subjects.push(new Subject(setup));
    }
    if (count === 0 && focus.hasTwin === true && owners === 1) this.#addTwin(this.#subjects[0]!);
  }

  #addTwin(subject: Subject): void {
    const twin = new Subject({ ...subject.setup, isElsewhere: true });
    [subject.twin, twin.twin] = [twin, subject];
    this.#subjects.push(twin);
  }
}

function drawFeatures(random: Random, focus: Focus, kind: CollectionKind): Feature[] {
  const isDrawn = ({ name, isImplied }: Feature): boolean =>
    isImplied === true ||
    focus.features.includes(name) ||
    (focus.without?.includes(name) !== true && random.chance(focus.otherShare));
  const features = [...CORE_FEATURES];
  for (const feature of FEATURES) {
    const hasRequired = (feature.requires ?? []).every((each) => features.includes(each));
    if (hasRequired && (feature.fits?.(kind) ?? true) && isDrawn(feature)) features.push(feature);
  }
  return features;
}

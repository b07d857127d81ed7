/**
 * Three processes write while the owner of their folder leaves. At each kind of call that changes the disk, each subset of them is
 * killed. The calls are those of commits, of the owner's close, and of the recovery and the note of its successor.
 */
import { type Environment, sleep } from "@kvs/env";
import { type Database } from "@kvs/protocol";
import { type DiskOperation, type SimHost, everyChoiceAsync, subsetsOf } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { fixtureSize } from "../../../tools/toolchain/seeds.ts";
import { SharedFolder } from "../src/shared-folder.ts";
import { Machine, REQUEST, databaseOf } from "./machine.ts";

/** A kill before any other call leaves the same files and locks as a kill before the next of these. */
const CHANGES: ReadonlySet<DiskOperation> = new Set([
  "lock",
  "unlock",
  "writeAt",
  "writeDurableAt",
  "rename",
  "unlink",
  "truncate",
]);

type Departure = "closes" | "is killed";

/** The processes, and the writes that they have begun. Each write appends a mark of its own to one list. */
class Takeover {
  readonly machine = new Machine();
  readonly hosts = [this.machine.a, this.machine.b, this.machine.c];
  /** The calls that have changed the disk since the processes opened the folder. */
  readonly steps: string[] = [];
  readonly #databases = new Map<SimHost, Database>();
  /** The marks that each life of a process has sent, in order, and those that were acknowledged. */
  readonly #sent: string[][] = [];
  readonly #acknowledged: string[] = [];
  /** What each living process is doing. */
  readonly #work = new Map<SimHost, { isDone: boolean; done: Promise<void> }>();

  /** @param killAt The index of the step at which the victims are killed. */
  async run(departure: Departure, killAt: number, victims: readonly SimHost[]): Promise<void> {
    const { machine, hosts } = this;
    const { simulation, a } = machine;
    for (const host of hosts) this.#databases.set(host, await machine.open(host));
    machine.onDiskCall = ({ operation, path }, process) => {
      if (!CHANGES.has(operation)) return undefined;
      // Failed attempts at the lock change nothing, and their number depends on the timing.
      const step = `${process} ${operation} ${path}`;
      if (operation === "lock" && this.steps.includes(step)) return undefined;
      if (this.steps.push(step) - 1 === killAt) simulation.after(0, () => this.#kill(victims));
      return undefined;
    };
    for (const host of hosts) this.#start(host, () => this.#live(host, departure));
    await this.#untilIdle();
    // The owner may have left by itself. All come back at once, and race for the lock if nobody has it.
    if (a.isAlive && !this.#databases.has(a)) a.kill();
    machine.onDiskCall = undefined;
    for (const host of hosts.filter(({ isAlive }) => !isAlive)) {
      host.restart();
      this.#start(host, async () => {
        this.#databases.set(host, await open(host.environment));
        await this.#write(host, this.#newLife());
      });
    }
    await this.#untilIdle();
  }

  /** Checks that all processes read one list, with each acknowledged mark, no mark twice, and each process's order. */
  async expectAgreement(): Promise<void> {
    const lists = await this.machine.until(
      Promise.all(
        this.hosts.map((host) =>
          this.#databases.get(host)!.collection<{ marks: string[] }>("lists").get("list"),
        ),
      ),
    );
    const { marks } = lists[0]!;
    expect(lists).toEqual([lists[0], lists[0], lists[0]]);
    expect(marks).toEqual(expect.arrayContaining(this.#acknowledged));
    for (const sent of this.#sent) {
      const found = marks.filter((mark) => sent.includes(mark));
      expect(found).toEqual(sent.slice(0, found.length));
    }
  }

  /** The owner leaves after its first writes, while it has not yet answered those of the others. */
  async #live(host: SimHost, departure: Departure): Promise<void> {
    const { simulation, a, b, c } = this.machine;
    const sent = this.#newLife();
    if (host === a) {
      for (const { name } of [b, c]) simulation.network.cut("a", name);
      await Promise.all([this.#write(a, sent), sleep(a.environment.clock, 50)]);
      if (departure === "is killed") return simulation.after(0, () => this.#kill([a]));
      simulation.network.heal();
      await this.#databases.get(a)!.close();
      this.#databases.delete(a);
      return;
    }
    await this.#write(host, sent);
    await this.#write(host, sent);
  }

  #newLife(): string[] {
    this.#sent.push([]);
    return this.#sent.at(-1)!;
  }

  /** Two writes in one turn. */
  async #write(host: SimHost, sent: string[]): Promise<void> {
    const lists = this.#databases.get(host)!.collection("lists");
    const append = async (): Promise<void> => {
      const mark = `${host.name} ${this.#sent.flat().length}`;
      sent.push(mark);
      await lists.updateOne({ _id: "list" }, { $push: { marks: mark } }, { upsert: true });
      this.#acknowledged.push(mark);
    };
    await Promise.all([append(), append()]);
  }

  #kill(victims: readonly SimHost[]): void {
    const { network } = this.machine.simulation;
    for (const host of victims.filter(({ isAlive }) => isAlive)) {
      host.kill();
      this.#work.delete(host);
      for (const other of this.hosts)
        if (other !== host) network.resetConnections(host.name, other.name);
      if (host === this.machine.a) network.heal();
    }
  }

  #start(host: SimHost, body: () => Promise<void>): void {
    const work = { isDone: false, done: body().finally(() => (work.isDone = true)) };
    work.done.catch(() => undefined); // `#untilIdle` reports it
    this.#work.set(host, work);
  }

  /** Waits for the work of the living processes, none of which may fail. */
  async #untilIdle(): Promise<void> {
    const { machine } = this;
    const isIdle = (): boolean => [...this.#work.values()].every(({ isDone }) => isDone);
    await machine.simulation.run({ until: isIdle, untilMs: machine.nowMs + 60_000 });
    await machine.simulation.run({ untilMs: machine.nowMs + 10 });
    expect(isIdle()).toBe(true);
    for (const { done } of this.#work.values()) await done;
  }
}

async function open(environment: Environment): Promise<Database> {
  return databaseOf(environment, await SharedFolder.open(environment, REQUEST));
}

test.each([
  ["closes", ["a writeAt data/pages.kvs", "a unlock data/lock", "a unlock data/shared/lock"]],
  ["is killed", ["successor writeAt data/shared/owner", "successor writeDurableAt data/log"]],
] as const)(
  "each write happens once when the owner %s, whichever of three processes are killed at whichever step",
  async (departure, steps) => {
    const calm = new Takeover();
    await calm.run(departure, -1, []);
    await calm.expectAgreement();
    const kinds = calm.steps.map((step) =>
      step.replace(/^[bc] /, "successor ").replace(/log\/.*/, "log"),
    );
    // After a close, the successor takes the same steps as after a kill.
    const end =
      departure === "closes" ? kinds.indexOf("successor lock data/lock") + 1 : kinds.length;
    // A recovery repeats its calls for each file or page, and the sweeps of `@kvs/txn` fail each of those. The first and the
    // last calls are commits whose answers can get lost.
    const swept = [...kinds.keys()]
      .slice(0, end)
      .filter((at) => at < 3 || at >= kinds.length - 3 || kinds.indexOf(kinds[at]!) === at);

    await everyChoiceAsync(async (choices) => {
      const takeover = new Takeover();
      const at = choices.pick(swept);
      // The steps take turns with the subsets. The deep run tries every combination.
      const subsets = subsetsOf(takeover.hosts).filter(
        (_, turn) => (turn + swept.indexOf(at)) % fixtureSize(3, 1) === 0,
      );
      const victims = choices.pick(subsets);

      await takeover.run(departure, at, victims);

      expect(takeover.steps.slice(0, at + 1)).toEqual(calm.steps.slice(0, at + 1));
      await takeover.expectAgreement();
    });

    expect(swept.map((at) => kinds[at])).toEqual(
      expect.arrayContaining([
        "a writeDurableAt data/log",
        "successor lock data/shared/lock",
        "successor lock data/lock",
        ...steps,
      ]),
    );
  },
);

import { type Clock, subjectOwner } from "@kvs/env/internal";
import { protocolError } from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { ScanQueues, ScanTicket } from "../../src/operations/scan-queue.ts";

const TICK_MS = 10;
const SWEEP_MS = 250;
const TIMEOUT_MS = 10_000;
const TIMEOUT = protocolError("DEADLINE_EXCEEDED", "too late");

interface Scan {
  readonly ticket: ScanTicket;
  readonly query: Parameters<ScanTicket["admit"]>[0];
  readonly beganMs: number;
  leftMs: number;
}

/** A model of one CPU in virtual time. The admitted scans share it equally. */
class Cpu {
  readonly running = new Set<Scan>();
  /** The latency of each scan that succeeded. */
  readonly latenciesMs: number[] = [];
  timeouts = 0;
  #nowMs = 0;
  readonly #queues = new ScanQueues({ monotonicMs: () => this.#nowMs } as Clock);

  start(count: number, costMs: number, { shareOwner = "ann", rows = 5000 } = {}): void {
    for (let index = 0; index < count; index++) {
      const ticket = new ScanTicket(this.#queues, { memoryQuota: { shareOwner } });
      const examined = { keysExamined: 0, documentsExamined: rows };
      const query = { examined, isStopped: () => this.#isLate(scan) };
      const scan: Scan = { ticket, query, beganMs: this.#nowMs, leftMs: costMs };
      this.running.add(scan);
      this.#pause(scan);
    }
  }

  #pause(scan: Scan): void {
    const waiting = scan.ticket.admit(scan.query);
    if (waiting === undefined) return;
    this.running.delete(scan);
    void waiting.then(() => this.running.add(scan));
  }

  async run(ms: number): Promise<void> {
    for (let leftMs = ms; leftMs > 0; leftMs -= TICK_MS) {
      this.#nowMs += TICK_MS;
      for (const scan of this.running) if (this.#isLate(scan)) this.#end(scan, TIMEOUT);
      const shareMs = TICK_MS / this.running.size;
      for (const scan of this.running) if ((scan.leftMs -= shareMs) <= 0) this.#end(scan);
      for (const scan of this.running) this.#pause(scan);
      if (this.#nowMs % SWEEP_MS === 0) this.#queues.sweep(this.#nowMs);
      await Promise.resolve().then(); // the admitted scans resume
    }
  }

  async offer(load: number, costMs: number, durationMs: number): Promise<void> {
    const intervalMs = costMs / load;
    for (let ms = 0; ms < durationMs; ms += intervalMs) {
      this.start(1, costMs);
      await this.run(intervalMs);
    }
  }

  #isLate({ beganMs }: Scan): boolean {
    return this.#nowMs - beganMs >= TIMEOUT_MS;
  }

  #end(scan: Scan, error?: Error): void {
    this.running.delete(scan);
    scan.ticket.settle(error);
    if (error === undefined) this.latenciesMs.push(this.#nowMs - scan.beganMs);
    else this.timeouts++;
  }
}

test.each([
  [3, 60],
  [3, 300],
  [3, 900],
  [1.5, 150],
])(
  "at %d times the capacity, scans of %d ms succeed at over 70 percent of it",
  async (load, costMs) => {
    const cpu = new Cpu();

    await cpu.offer(load, costMs, 60_000);

    expect(cpu.timeouts).toBeGreaterThan(0);
    expect((cpu.latenciesMs.length * costMs) / 60_000).toBeGreaterThan(0.7);
  },
);

test("a scan that arrives a second after an overload does not wait for the backlog", async () => {
  const cpu = new Cpu();
  await cpu.offer(3, 60, 30_000);
  await cpu.run(1000);
  cpu.latenciesMs.length = 0;

  cpu.start(1, 60);
  await cpu.run(200);

  expect(Math.min(...cpu.latenciesMs)).toBeLessThanOrEqual(120);
});

test("no scan of 64 callers in a closed loop times out", async () => {
  const cpu = new Cpu();
  cpu.start(64, 100);

  for (let ms = 0; ms < 20_000; ms += 100) {
    await cpu.run(100);
    cpu.start(cpu.latenciesMs.splice(0).length, 100);
  }

  expect(cpu.timeouts).toBe(0);
});

test("scans that never end lose their slots to a short one", async () => {
  const cpu = new Cpu();
  cpu.start(6, Infinity);

  cpu.start(1, 10);
  await cpu.run(1000);

  expect(cpu.latenciesMs).toHaveLength(1);
});

test("full slots delay neither small queries nor the scans of another owner", () => {
  const cpu = new Cpu();
  cpu.start(20, 100);
  expect(cpu.running.size).toBe(3);

  cpu.start(1, 100, { shareOwner: "bob" });
  cpu.start(1, 1, { rows: 1000 });

  expect(cpu.running.size).toBe(5);
});

test("the scans of one subject leave a slot to another, and all subjects share three", async () => {
  const cpu = new Cpu();
  cpu.start(20, 100, { shareOwner: subjectOwner("bob", "the issuer") });
  expect(cpu.running.size).toBe(2);

  for (const subject of ["ada", "eve"])
    cpu.start(1, 100, { shareOwner: subjectOwner(subject, "the issuer") });

  expect(cpu.running.size).toBe(3);
  await cpu.run(5000);
  expect([cpu.latenciesMs.length, cpu.timeouts]).toEqual([22, 0]);
});

/**
 * Slows down the guessing of passwords. Each failure is a debt of time, which the clock pays off:
 *
 * | debtor               | a failure costs | may owe | beyond that                                   |
 * |----------------------|-----------------|---------|-----------------------------------------------|
 * | a name at an address | 3 s             | 30 s    | waits                                         |
 * | an address           | 100 ms          | 10 s    | waits, except for names that logged in there  |
 * | a name               | 1 s             | 30 s    | each address that fails at it waits a minute  |
 *
 * 1. Only failures from a caller's own address make it wait: a stranger elsewhere cannot lock a user out.
 * 2. A caller that must wait learns nothing about its credentials, for they are not looked at.
 * 3. Names that exist and names that do not are treated alike.
 */
import { type Clock } from "@kvs/env";
import { countedAddress } from "../base/networks.ts";

const PAIR = { costMs: 3000, creditMs: 30_000 };
const ADDRESS = { costMs: 100, creditMs: 10_000 };
const NAME = { costMs: 1000, creditMs: 30_000 };
const HUNTED_NAME_MS = 60_000;
/** Entries of each table, some 3 MB. An address needs 1000 s to push its own out. */
const ENTRIES_MAX = 10_000;
/** Longer than any name of a user. */
const NAME_KEPT_MAX = 256;

/** Begins the name of a JWT's subject, which sets it apart from the user of the same name. */
const SUBJECT_MARK = "\0";

/** The name of a JWT's subject in the throttle. */
export function throttledSubject(subject: string): string {
  return SUBJECT_MARK + subject;
}

export class LoginThrottle {
  readonly #clock: Clock;
  readonly #pairs = new Debts(PAIR);
  readonly #addresses = new Debts(ADDRESS);
  readonly #names = new Debts(NAME);
  /** Pairs that have logged in, so that one wrong program behind a shared address does not stop the others. */
  readonly #knownUsers = new Map<string, true>();
  /** The same for the subjects of JWTs. They can be so many that they would push the users out. */
  readonly #knownSubjects = new Map<string, true>();
  /** The end of the last check of each pair that has one under way. */
  readonly #lastChecks = new Map<string, Promise<unknown>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Runs the checks of one name at one address one after the other, so that each sees the failures before it. */
  async inTurn<T>(address: string, name: string, check: () => Promise<T>): Promise<T> {
    const pair = pairOf(countedAddress(address), name);
    const checked = this.#lastChecks.get(pair)?.then(check, check) ?? check();
    this.#lastChecks.set(pair, checked);
    try {
      return await checked;
    } finally {
      if (this.#lastChecks.get(pair) === checked) this.#lastChecks.delete(pair);
    }
  }

  /** How long the caller must wait before its credentials are looked at; 0 if not at all. */
  waitMs(address: string, name?: string): number {
    const nowMs = this.#clock.monotonicMs();
    const network = countedAddress(address);
    const addressMs = this.#addresses.waitMs(network, nowMs);
    if (name === undefined) return addressMs;
    const pair = pairOf(network, name);
    const isKnown = this.#knownOf(name).has(pair);
    return Math.max(this.#pairs.waitMs(pair, nowMs), isKnown ? 0 : addressMs);
  }

  /** @param name Absent for credentials that nobody can guess, such as keys. */
  failed(address: string, name?: string): void {
    const nowMs = this.#clock.monotonicMs();
    const network = countedAddress(address);
    this.#addresses.add(network, nowMs);
    if (name === undefined) return;
    const kept = pairOf("", name);
    const isHunted = this.#names.waitMs(kept, nowMs) > 0;
    if (!isHunted) this.#names.add(kept, nowMs);
    const costMs = isHunted ? PAIR.creditMs + HUNTED_NAME_MS : PAIR.costMs;
    this.#pairs.add(pairOf(network, name), nowMs, costMs);
  }

  /** A success pays off nothing, or a user who logs in often would clear the way for a guesser at its address. */
  succeeded(address: string, name: string): void {
    setNewest(this.#knownOf(name), pairOf(countedAddress(address), name), true);
  }

  #knownOf(name: string): Map<string, true> {
    return name.startsWith(SUBJECT_MARK) ? this.#knownSubjects : this.#knownUsers;
  }
}

/**
 * Addresses that go on trying although they are told to wait. Even a refusal costs a handshake, so their sockets are
 * closed unread, except for ten a second. An address from which somebody has logged in is exempt: it may be a proxy's.
 */
export class Floods {
  readonly #clock: Clock;
  readonly #refusals = new Debts(ADDRESS);
  readonly #sockets = new Debts(ADDRESS);
  readonly #known = new Map<string, true>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** A caller was told to wait. */
  throttled(address: string): void {
    this.#refusals.tryAdd(countedAddress(address), this.#clock.monotonicMs());
  }

  succeeded(address: string): void {
    setNewest(this.#known, countedAddress(address), true);
  }

  /** Whether a new socket is read. Refusals on open ones thus cannot keep everybody at the address out. */
  admits(address: string): boolean {
    const [network, nowMs] = [countedAddress(address), this.#clock.monotonicMs()];
    if (this.#refusals.waitMs(network, nowMs) === 0 || this.#known.has(network)) return true;
    return this.#sockets.tryAdd(network, nowMs);
  }
}

/** The generic cell rate algorithm: one number for each debtor, the time at which it owes nothing. */
class Debts {
  readonly #terms: typeof PAIR;
  readonly #paidAtMs = new Map<string, number>();

  constructor(terms: typeof PAIR) {
    this.#terms = terms;
  }

  waitMs(debtor: string, nowMs: number): number {
    const owedMs = (this.#paidAtMs.get(debtor) ?? nowMs) - nowMs;
    return Math.max(0, Math.ceil(owedMs + this.#terms.costMs - this.#terms.creditMs));
  }

  /** Adds to a debt unless the debtor has to wait, so that it ends soon after its cause. */
  tryAdd(debtor: string, nowMs: number): boolean {
    const hasCredit = this.waitMs(debtor, nowMs) === 0;
    if (hasCredit) this.add(debtor, nowMs);
    return hasCredit;
  }

  add(debtor: string, nowMs: number, costMs: number = this.#terms.costMs): void {
    const fromMs = Math.max(nowMs, this.#paidAtMs.get(debtor) ?? nowMs);
    setNewest(this.#paidAtMs, debtor, fromMs + costMs);
  }
}

function setNewest<T>(table: Map<string, T>, key: string, value: T): void {
  table.delete(key);
  if (table.size >= ENTRIES_MAX) table.delete(table.keys().next().value!);
  table.set(key, value);
}

/** Accounts are found by any Unicode form of their name, so each form must not get a credit of its own. */
function pairOf(network: string, name: string): string {
  return `${network} ${name.normalize("NFC").slice(0, NAME_KEPT_MAX)}`;
}

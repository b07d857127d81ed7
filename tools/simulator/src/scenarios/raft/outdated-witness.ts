/**
 * Makes a voter fetch a deposed leader's entries from a witness, in a group of five. It takes three partitions,
 * each within one round trip of a certain event, so random faults almost never get there.
 *
 *   the network                  what happens                                    the logs afterwards
 *   a | b c d w                  a appends an entry that it cannot commit        a: 1 1
 *   a c d | b w                  b was elected, and reaches only the witness     b, w: 1 2
 *                                a is elected again, and c begins to catch up    a: 1 1 3   c: 1 1
 *   a b d | c w                  a commits; c campaigns and fetches from w       c: 1 2
 *
 * Then the network heals. c has acknowledged index 2 to a, and must not commit what stands there now. Messages must
 * carry one entry each, or c gets the entry of term 3 together with the one before it.
 */
import { type NetworkFault } from "@kvs/sim";
import { type RaftAudit } from "./raft-audit.ts";
import { type RaftFleet } from "./raft-fleet.ts";
import { type Member } from "./raft-judge.ts";

/** Several election timeouts. If a step takes longer, the run goes on without the rest. */
const STEP_TICKS = 150;

export class OutdatedWitness {
  readonly #fleet: RaftFleet;
  readonly #audit: RaftAudit;
  #partition: NetworkFault | undefined;

  constructor(fleet: RaftFleet, audit: RaftAudit) {
    this.#fleet = fleet;
    this.#audit = audit;
  }

  /** Ends with a healed network, however far it got. */
  async run(): Promise<void> {
    this.#fleet.needsWrites = true;
    if (await this.#leadToFetch()) this.#fleet.judge.probe("outdated-witness-fetched");
    this.#fleet.needsWrites = false;
    this.#partition?.heal();
    await this.#audit.untilCalm();
  }

  async #leadToFetch(): Promise<boolean> {
    const [witness] = this.#fleet.knobs.witnessHosts;
    const first = await this.#waitFor(() => this.#leaders().find(hasUncommittedEntry));
    if (witness === undefined || first === undefined) return false;
    this.#cutOff([first.host]);

    const second = await this.#waitFor(() => this.#leaders().find((each) => each !== first));
    if (second === undefined) return false;
    const { lastIndex: disputedIndex, term: deposedTerm } = second.node.core;
    this.#cutOff([second.host, witness]);

    const voter = await this.#waitFor(() => this.#catchingUp(first, disputedIndex));
    if (voter === undefined) return false;
    this.#cutOff([voter.host, witness]);

    const hasFetched = (): boolean =>
      voter.node.core.state.log.termAt(disputedIndex) === deposedTerm;
    await this.#audit.forTicks(STEP_TICKS, hasFetched);
    return hasFetched();
  }

  #leaders(): Member[] {
    return [...this.#fleet.judge.members.values()].filter(({ node }) => node.role === "leader");
  }

  /** A follower that has acknowledged `index` to the leader, and no entry of the leader's own term. */
  #catchingUp({ node }: Member, index: number): Member | undefined {
    const { leading } = node.core.state;
    const peer = leading?.others.find(
      ({ matchIndex }) => matchIndex >= index && matchIndex < leading.ownTermStart,
    );
    return peer === undefined ? undefined : this.#fleet.judge.members.get(peer.id);
  }

  /** Stops at the first event after which `find` finds a member. */
  async #waitFor(find: () => Member | undefined): Promise<Member | undefined> {
    await this.#audit.forTicks(STEP_TICKS, () => find() !== undefined);
    return find();
  }

  /** Separates these hosts from all others, in place of the partition before. */
  #cutOff(hosts: readonly number[]): void {
    const fleet = this.#fleet;
    const others = fleet.numbers.filter((number) => !hosts.includes(number));
    const before = this.#partition;
    this.#partition = fleet.simulation.network.partition([fleet.names(hosts), fleet.names(others)]);
    before?.heal();
  }
}

function hasUncommittedEntry({ node }: Member): boolean {
  return node.core.lastIndex > node.core.commitIndex;
}

import { type Random, createRandom, shuffle } from "@kvs/env/internal";
import { type LossUnit } from "@kvs/protocol";
import { expect, test } from "vitest";
import { seeds } from "../../../../../tools/toolchain/seeds.ts";
import { survivalOf } from "../../../src/replication/membership/survival.ts";
import {
  type PlacedMember,
  type Placement,
  voterChanges,
} from "../../../src/replication/membership/voter-placement.ts";

const UNITS: readonly LossUnit[] = ["none", "node", "zone", "region"];

/** Members 1, 2, … at places such as `eu/a`; all are steady, and the first voter leads. */
function placementOf(
  places: readonly string[],
  incoming: number[],
  more: Partial<Placement> = {},
): Placement {
  const members = places.map((place, at): PlacedMember => {
    const [region, zone] = place.split("/");
    return {
      id: at + 1,
      state: "steady",
      ...(region ? { region } : {}),
      ...(zone ? { zone } : {}),
    };
  });
  const configuration = { incoming, outgoing: [], learners: [], witnesses: [] };
  const base = { members, configuration, replicationFactor: 3, leader: incoming[0]! };
  return withVoters({ ...base, preferredRegion: undefined, ...more }, incoming);
}

function withVoters(placement: Placement, incoming: readonly number[]): Placement {
  const learners = placement.members.map(({ id }) => id).filter((id) => !incoming.includes(id));
  return { ...placement, configuration: { ...placement.configuration, incoming, learners } };
}

function withState(placement: Placement, id: number, state: PlacedMember["state"]): Placement {
  const members = placement.members.map((each) => (each.id === id ? { ...each, state } : each));
  return { ...placement, members };
}

function draw(random: Random): Placement {
  const count = 3 + random.below(7);
  const [regions, zones] = [1 + random.below(4), 1 + random.below(4)];
  const places = Array.from(
    { length: count },
    () => `r${random.below(regions)}/z${random.below(zones)}`,
  );
  const replicationFactor = 2 + random.below(4);
  const ids = shuffle(
    random,
    places.map((_, at) => at + 1),
  );
  // Mostly as many voters as are wanted; sometimes too few, or more founders.
  const incoming = ids.slice(
    0,
    random.below(4) === 0 ? 1 + random.below(count) : replicationFactor | 1,
  );
  const hasWitness = replicationFactor % 2 === 0 && incoming.length === replicationFactor + 1;
  const preferredRegion = random.below(2) === 0 ? "r0" : undefined;
  const placement = placementOf(places, incoming, { replicationFactor, preferredRegion });
  const witnesses = hasWitness ? incoming.slice(-1) : [];
  return { ...placement, configuration: { ...placement.configuration, witnesses } };
}

/** The placements from this one until no change is due. */
function settle(first: Placement): Placement[] {
  const steps = [first];
  for (let now = first; ; steps.push(now)) {
    const [change] = voterChanges(now);
    if (change === undefined) return steps;
    if (steps.length > 20) throw new Error("the voters do not come to rest");
    const kept = now.configuration.incoming.filter((id) => id !== change.demoted);
    now = withVoters(now, change.promoted === undefined ? kept : [...kept, change.promoted]);
  }
}

/** The largest unit whose loss leaves a majority, found by trying each loss. */
function rankOf({ members, configuration: { incoming } }: Placement): number {
  const survives = (isLost: (one: PlacedMember, other: PlacedMember) => boolean): boolean =>
    members.every((one) => {
      const left = members.filter((other) => incoming.includes(other.id) && !isLost(one, other));
      return 2 * left.length > incoming.length;
    });
  if (survives((one, other) => one.region === other.region)) return 3;
  if (survives((one, other) => one.region === other.region && one.zone === other.zone)) return 2;
  return Number(survives((one, other) => one === other));
}

/** The voters that are missing for a majority, summed over the loss of each zone, and of each region. */
function needed({ members, configuration: { incoming } }: Placement): number[] {
  const voters = members.filter(({ id }) => incoming.includes(id));
  const majority = Math.floor(voters.length / 2) + 1;
  return [
    voters.map(({ region, zone }) => `${region} ${zone}`),
    voters.map(({ region }) => region),
  ].map((units) =>
    [...new Set(units)].reduce(
      (sum, lost) => sum + Math.max(0, majority - units.filter((unit) => unit !== lost).length),
      0,
    ),
  );
}

/** Every choice of so many voters that keeps the witness. */
function choices(placement: Placement, count: number): Placement[] {
  const ids = placement.members.map(({ id }) => id);
  return Array.from({ length: 2 ** ids.length }, (_, bits) =>
    ids.filter((id) => (bits >> (id - 1)) & 1),
  )
    .filter(
      (some) =>
        some.length === count && placement.configuration.witnesses.every((id) => some.includes(id)),
    )
    .map((some) => withVoters(placement, some));
}

function preferredVoters({
  members,
  configuration: { incoming, witnesses },
  preferredRegion,
}: Placement): number {
  const there = members.filter(
    ({ id, region }) =>
      region === preferredRegion && incoming.includes(id) && !witnesses.includes(id),
  );
  return Math.min(2, there.length);
}

test("the voters come to rest where they survive as much as the best of all choices", () => {
  const reached = new Set<number>();
  for (const seed of seeds(600)) {
    const first = draw(createRandom(seed));
    const steps = settle(first);
    const last = steps.at(-1)!;

    const { members, replicationFactor, configuration } = first;
    const wanted = Math.min(members.length, replicationFactor + configuration.witnesses.length);
    const counts = members
      .map(({ id }) => id)
      .filter(
        (count) => count >= wanted && count <= Math.max(wanted, configuration.incoming.length),
      );
    const best = Math.max(...counts.flatMap((count) => choices(first, count)).map(rankOf));
    const all = new Set(members.map(({ id }) => id));
    expect(rankOf(last), `seed ${seed}`).toBe(best);
    expect(survivalOf(first, all), `seed ${seed}`).toMatchObject({
      largest: UNITS[rankOf(first)],
      possible: UNITS[Math.max(best, rankOf(first))],
    });
    // On the way from three voters to five, four survive less than either.
    const ranks = steps.filter((each) => each.configuration.incoming.length >= wanted).map(rankOf);
    expect(ranks, `seed ${seed}: no step loses anything`).toEqual(ranks.toSorted((a, b) => a - b));
    const equals = choices(last, last.configuration.incoming.length).filter((each) =>
      needed(each).every((count, at) => count <= needed(last)[at]!),
    );
    expect(preferredVoters(last), `seed ${seed}`).toBe(Math.max(...equals.map(preferredVoters)));
    reached.add(best);
  }
  expect(reached.size).toBe(UNITS.length);
});

test("a silent voter is replaced from another zone if there is one, and else from any", () => {
  const placement = withState(placementOf(["/a", "/b", "/c", "/a", "/d"], [1, 2, 3]), 3, "silent");

  expect(voterChanges(placement)).toEqual([
    { promoted: 5, demoted: 3 },
    { promoted: 4, demoted: 3 },
  ]);
});

test("a voter that answers gives its vote only to a steady learner, while all voters are steady, and the leader last", () => {
  const placement = placementOf(["/a", "/a", "/b", "/c"], [1, 2, 3]);

  expect(voterChanges(placement)[0]).toEqual({ promoted: 4, demoted: 2 });
  for (const id of [3, 4]) {
    expect(voterChanges(withState(placement, id, "unsteady"))).toEqual([]);
    expect(voterChanges(withState(placement, id, "fixed"))).toEqual([]);
  }
});

test("a surplus founder loses its vote only for a larger unit, once all nodes have their locations", () => {
  const founders = (...places: string[]): Placement =>
    placementOf(
      places,
      places.map((_, at) => at + 1),
    );

  expect(voterChanges(founders("/a", "/a", "/b", "/c"))[0]).toEqual({ demoted: 2 });
  expect(voterChanges(founders("/a", "/a", "/b", "/b", "/c"))).toEqual([]);
  expect(voterChanges(founders("/a", "/b", "", "", ""))).toEqual([]);
});

test("the losses that are survived follow from who answers, and a witness alone is not enough", () => {
  const placement = placementOf(["eu/a", "eu/b", "us/a", "us/b"], [1, 2, 3]);
  const witnesses = [2, 3];

  expect(survivalOf(placement, new Set([1, 2, 3, 4]))).toEqual({
    largest: "zone",
    possible: "zone",
    nodes: 1,
    zones: ["eu/a", "eu/b", "us/a", "us/b"],
    regions: ["us"],
  });
  expect(survivalOf(placement, new Set([1, 3, 4]))).toEqual({
    largest: "none",
    possible: "zone",
    nodes: 0,
    zones: ["eu/b", "us/b"],
    regions: [],
  });
  const configuration = { ...placement.configuration, witnesses };
  expect(survivalOf({ ...placement, configuration }, new Set([1, 2, 3]))).toMatchObject({
    nodes: 0,
    zones: ["eu/b", "us/a", "us/b"],
  });
});

/** The status of a cluster in words, which kvsctl and the console share. */
import type { ClusterMember, ClusterStatus, Survival } from "../../wire/cluster-status.ts";

/** A member's region and zone as `eu/a`, or the one that it has; "" if it has none. */
export function locationText({ region, zone }: Pick<ClusterMember, "region" | "zone">): string {
  return [region, zone].filter((name) => name !== undefined).join("/");
}

/** One sentence on which losses the cluster survives. */
export function survivalText({ largest, nodes, zones, regions }: Survival): string {
  const losses = nodes === 0 ? [] : [nodes === 1 ? "any one node" : `any ${nodes} nodes`];
  const add = (unit: string, names: readonly string[], isAny: boolean): void => {
    if (names.length === 0) return;
    losses.push(isAny ? `any one ${unit} (${names.join(", ")})` : `${unit} ${names.join(" or ")}`);
  };
  add("zone", zones, largest === "zone" || largest === "region");
  add("region", regions, largest === "region");
  const also = losses.length === 0 ? "" : `, but survives the loss of ${losses.join(", or of ")}`;
  if (nodes === 0) return `does not survive the loss of a voter${also}`;
  return `survives the loss of ${losses.join(", or of ")}`;
}

/** What is wrong with the cluster's locations, and what to do about it. */
export function locationAdvice(status: ClusterStatus): readonly string[] {
  const { members, survival, preferredRegion } = status;
  const advice: string[] = [];
  if (survival !== undefined && survival.largest !== survival.possible) {
    const cure = members.some(({ isActive }) => isActive === false)
      ? "start the unreachable nodes"
      : "voters are reassigned automatically once the nodes have been up for a while";
    advice.push(
      `warning: the cluster could survive the loss of any ${survival.possible}, but does not yet; ${cure}`,
    );
  }
  for (const field of ["region", "zone"] as const) {
    const without = members.filter((each) => each[field] === undefined && each.role !== "joining");
    if (without.length === 0 || members.every((each) => each[field] === undefined)) continue;
    advice.push(`warning: start ${namesOf(without)} with --${field}, like the other nodes`);
  }
  if (preferredRegion === undefined) return advice;
  const others = members.filter(
    (each) => (each.preferredRegion ?? preferredRegion) !== preferredRegion,
  );
  if (others.length > 0) {
    advice.push(
      `warning: the preferred region is ${preferredRegion}; start ${namesOf(others)} with the same --preferred-region`,
    );
  }
  if (!members.some(({ region, role }) => region === preferredRegion && role !== "witness")) {
    advice.push(`warning: no node with data is in the preferred region ${preferredRegion}`);
  }
  return advice;
}

/** Says that leadership will not stay with a node outside the preferred region; `undefined` if it will. */
export function returnNotice(
  { members, preferredRegion }: ClusterStatus,
  leaderName: string,
): string | undefined {
  const inside = members.filter(
    ({ region, role }) => region === preferredRegion && role !== "witness",
  );
  if (preferredRegion === undefined || inside.length === 0) return undefined;
  if (inside.some(({ name }) => name === leaderName)) return undefined;
  return (
    `${leaderName} is outside the preferred region ${preferredRegion}, ` +
    "so leadership will move back after ten seconds or more. " +
    "To move it permanently, change --preferred-region."
  );
}

/** What to do about founders, a leader or members that are missing. */
export function memberAdvice(status: ClusterStatus): readonly string[] {
  const { founding, nodeName } = status;
  if (founding?.isDone === false) {
    const missing = status.members.filter(({ id }) =>
      founding.founders.every((each) => each.id !== id),
    );
    const names = namesOf(missing);
    return [
      `${nodeName} has no data yet and is waiting for the other initial nodes${names === "" ? "" : `: start ${names}`}`,
    ];
  }
  if (status.leaderName === undefined) {
    return [
      "a majority of the nodes must be up and able to reach each other; check their logs for unreachable nodes",
    ];
  }
  return status.members
    .filter(({ isActive }) => isActive === false)
    .map(
      ({ name }) =>
        `${name}: restart this node; if its data is lost, run: kvsctl cluster add --name ${name}`,
    );
}

function namesOf(members: readonly ClusterMember[]): string {
  return members.map(({ name }) => name).join(", ");
}

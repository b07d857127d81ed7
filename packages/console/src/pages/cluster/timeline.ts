/** Merges the events of all nodes. Most events are seen by several nodes, and are shown once, at the earliest time. */
import type { NodeEvent } from "@kvs/protocol";
import { listOf } from "./cluster-view.ts";
import type { Watched } from "./cluster-watch.ts";

/** Nodes see the same change within this time, if their clocks are right. */
const SAME_EVENT_MS = 10_000;

export interface TimelineEntry extends NodeEvent {
  readonly seenBy: string[];
}

/** The newest first. */
export function timelineOf(nodes: Watched["nodes"]): TimelineEntry[] {
  const all = [...nodes]
    .flatMap(([name, { events }]) => events.map((event) => ({ event, name })))
    .toSorted((one, other) => one.event.atMs - other.event.atMs);
  const latest = new Map<string, TimelineEntry>();
  const entries: TimelineEntry[] = [];
  for (const { event, name } of all) {
    // A term has one leader, however late a node hears of it.
    const isElection = event.type === "leaderElected";
    const key = JSON.stringify([event.type, event.member, isElection ? event.term : event.role]);
    const known = latest.get(key);
    const isRecent = known !== undefined && event.atMs - known.atMs < SAME_EVENT_MS;
    if (known !== undefined && (isElection || (isRecent && !known.seenBy.includes(name)))) {
      known.seenBy.push(name);
      continue;
    }
    entries.push({ ...event, seenBy: [name] });
    latest.set(key, entries.at(-1)!);
  }
  return entries.toReversed();
}

export function textOf({ type, member, term, role, seenBy }: TimelineEntry): string {
  const others = seenBy.filter((name) => name !== member).toSorted();
  const as = role === "replica" ? "a read replica" : `a ${role}`;
  const texts: Readonly<Record<NodeEvent["type"], string>> = {
    started: `${member} started`,
    leaderLost:
      others.length === 0
        ? `${member} stepped down`
        : `${listOf(others)} lost contact with the leader ${member}`,
    electionStarted: `${member} started an election`,
    leaderElected: `${member} became the leader in term ${term}`,
    memberAdded: role === "joining" ? `${member} started joining` : `${member} was added as ${as}`,
    memberRemoved: `${member} left the cluster`,
    memberChanged: role === "joining" ? `${member} started rejoining` : `${member} became ${as}`,
    memberSilent: `${member} stopped responding to the leader`,
    memberAnswers: `${member} is responding again`,
  };
  // A newer node may know more types.
  return texts[type] ?? `${member}: ${type}`;
}

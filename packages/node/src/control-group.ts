/**
 * The memory limit of this process's control group, such as a container's.
 *
 * `process.constrainedMemory()` reads only the process's own group, so it misses the limit of a pod or of a systemd slice.
 * Under cgroup v1 it also takes the soft limit, which is a reservation: the process may use more.
 *
 * Sources: Documentation/admin-guide/cgroup-v2.rst and cgroup-v1/memory.rst of Linux; `src/unix/linux.c` of libuv.
 */
import { totalmem } from "node:os";
import { posix } from "node:path";
import { type SystemFiles, readMounts, readSystemFile } from "./mounts.ts";

/** Where the limits are read. */
interface LimitSources {
  readonly read: SystemFiles;
  /** What `process.constrainedMemory()` says: 0 or a number beyond any machine if it knows no limit. */
  readonly constrainedBytes: number;
  readonly machineBytes: number;
}

/** The lowest limit of the process's control group and of those above it; `undefined` if the machine has less. */
export function groupMemoryBytes(sources: LimitSources = ofThisProcess()): number | undefined {
  const { read, constrainedBytes, machineBytes } = sources;
  const { isV1, folders } = memoryGroups(read);
  const bytesIn = (folder: string, name: string): number => Number(read(`${folder}/${name}`));
  // Above `memory.high` a process is slowed down until it is of no use.
  const names = isV1 ? ["memory.limit_in_bytes"] : ["memory.max", "memory.high"];
  const limits = folders.flatMap((folder) => names.map((name) => bytesIn(folder, name)));
  const [own] = folders;
  if (isV1 && own !== undefined) {
    // This figure includes the groups that a container cannot see.
    const statistics = read(`${own}/memory.stat`) ?? "";
    limits.push(Number(/^hierarchical_memory_limit (\d+)$/m.exec(statistics)?.[1]));
  }
  const isReservation =
    own !== undefined && bytesIn(own, "memory.soft_limit_in_bytes") === constrainedBytes;
  if (!isReservation) limits.push(constrainedBytes);
  const lowest = Math.min(...limits.filter((bytes) => bytes > 0)); // "max" and absent files are NaN
  return lowest < machineBytes ? lowest : undefined;
}

function ofThisProcess(): LimitSources {
  const constrainedBytes = process.constrainedMemory();
  return { read: readSystemFile, constrainedBytes, machineBytes: totalmem() };
}

/** The folders of the process's group and of its visible parents, its own first. */
function memoryGroups(read: SystemFiles): { isV1: boolean; folders: readonly string[] } {
  const groups = read("/proc/self/cgroup") ?? "";
  const ofV1 = /^\d+:(?:[^:\n]*,)?memory(?:,[^:\n]*)?:(.*)$/m.exec(groups)?.[1];
  const isV1 = ofV1 !== undefined;
  const group = ofV1 ?? /^0::(.*)$/m.exec(groups)?.[1];
  const mount = readMounts(read).findLast(({ type, options }) =>
    isV1 ? type === "cgroup" && options.includes("memory") : type === "cgroup2",
  );
  if (group === undefined || mount === undefined) return { isV1, folders: [] };
  const below = posix.relative(mount.root, group).split("/").filter(Boolean);
  if (below[0] === "..") return { isV1, folders: [] };
  const folders = below.map((_, at) => posix.join(mount.point, ...below.slice(0, at + 1)));
  return { isV1, folders: [...folders.toReversed(), mount.point] };
}

import { expect, test } from "vitest";
import { groupMemoryBytes } from "../src/control-group.ts";

const MB = 2 ** 20;
const MACHINE = 16_384 * MB;
/** What cgroup v1 says for "no limit" with pages of 4 KiB. */
const V1_NONE = "9223372036854771712\n";
const V2_MOUNT =
  "35 24 0:30 / /sys/fs/cgroup rw,nosuid,nodev,noexec,relatime shared:9 - cgroup2 cgroup2 rw,nsdelegate\n";
const v1Mounts = (root: string): string =>
  `37 36 0:33 ${root} /sys/fs/cgroup/cpu rw,relatime - cgroup cgroup rw,cpu
40 36 0:36 ${root} /sys/fs/cgroup/memory rw,relatime - cgroup cgroup rw,memory
46 36 0:42 / /sys/fs/cgroup/unified rw,relatime - cgroup2 cgroup2 rw
`;

function limitOf(files: Record<string, string>, constrainedBytes: number): number | undefined {
  return groupMemoryBytes({ read: (path) => files[path], constrainedBytes, machineBytes: MACHINE });
}

test.each([
  ["memory.max", 512 * MB],
  ["memory.high", 768 * MB],
])("%s of a systemd slice counts for a service in it", (name, bytes) => {
  const files = {
    "/proc/self/cgroup": "0::/data.slice/kvs.service\n",
    "/proc/self/mountinfo": V2_MOUNT,
    "/sys/fs/cgroup/data.slice/kvs.service/memory.max": `${1024 * MB}\n`,
    "/sys/fs/cgroup/data.slice/kvs.service/memory.high": "max\n",
    [`/sys/fs/cgroup/data.slice/${name}`]: `${bytes}\n`,
  };

  expect(limitOf(files, 1024 * MB)).toBe(bytes);
});

test("a container with a namespace of its own finds its limit at the root", () => {
  const files = {
    "/proc/self/cgroup": "0::/\n",
    "/proc/self/mountinfo": V2_MOUNT,
    "/sys/fs/cgroup/memory.max": `${256 * MB}\n`,
  };

  expect(limitOf(files, 0)).toBe(256 * MB);
});

test("under cgroup v1 a reservation is no limit, and the limit of a pod that cannot be seen is one", () => {
  const container = (limit: string, ofAll: string): Record<string, string> => ({
    "/proc/self/cgroup": "4:memory:/docker/4f2a\n1:cpu:/docker/4f2a\n0::/\n",
    "/proc/self/mountinfo": v1Mounts("/docker/4f2a"),
    "/sys/fs/cgroup/memory/memory.limit_in_bytes": limit,
    "/sys/fs/cgroup/memory/memory.soft_limit_in_bytes": `${128 * MB}\n`,
    "/sys/fs/cgroup/memory/memory.stat": `cache 0\nhierarchical_memory_limit ${ofAll}total_rss 0\n`,
  });

  expect(limitOf(container(`${4096 * MB}\n`, `${4096 * MB}\n`), 128 * MB)).toBe(4096 * MB);
  expect(limitOf(container(V1_NONE, `${512 * MB}\n`), 128 * MB)).toBe(512 * MB);
  expect(limitOf(container(V1_NONE, V1_NONE), 128 * MB)).toBe(undefined);
});

test("under cgroup v1 the limit of a parent counts", () => {
  const files = {
    "/proc/self/cgroup": "4:memory:/my services/kvs\n0::/\n",
    "/proc/self/mountinfo": v1Mounts(String.raw`/my\040services`),
    "/sys/fs/cgroup/memory/kvs/memory.limit_in_bytes": V1_NONE,
    "/sys/fs/cgroup/memory/memory.limit_in_bytes": `${512 * MB}\n`,
  };

  expect(limitOf(files, Number(V1_NONE))).toBe(512 * MB);
});

test("the files that Linux 7.3 showed a process below a limited parent give that limit", () => {
  // Recorded under cgroup v1. The path of the groups is shortened, and other controllers and counters are left out.
  const files = {
    "/proc/self/cgroup": "9:name=systemd:/\n4:memory:/kvs.slice/server\n3:cpuset:/\n0::/\n",
    "/proc/self/mountinfo": `36 27 0:32 / /sys/fs/cgroup rw,relatime - tmpfs tmpfs rw,mode=755
40 36 0:36 / /sys/fs/cgroup/memory rw,relatime - cgroup cgroup rw,memory
45 36 0:41 / /sys/fs/cgroup/systemd rw,relatime - cgroup cgroup rw,name=systemd
46 36 0:42 / /sys/fs/cgroup/unified rw,relatime - cgroup2 cgroup2 rw
`,
    "/sys/fs/cgroup/memory/kvs.slice/memory.limit_in_bytes": "536870912\n",
    "/sys/fs/cgroup/memory/kvs.slice/server/memory.limit_in_bytes": "9223372036854771712\n",
    "/sys/fs/cgroup/memory/kvs.slice/server/memory.stat": `unevictable 0
hierarchical_memory_limit 536870912
hierarchical_memsw_limit 9223372036854771712
total_cache 0
`,
  };

  // Node.js 24 reported no limit there.
  expect(limitOf(files, 2 ** 64)).toBe(512 * MB);
});

test("without these files, what Node.js says counts", () => {
  expect(limitOf({}, 512 * MB)).toBe(512 * MB);
  expect(limitOf({}, 0)).toBe(undefined);
  expect(limitOf({}, 2 ** 64)).toBe(undefined);
});

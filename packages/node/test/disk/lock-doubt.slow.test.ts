import { expect, test } from "vitest";
import { lockDoubtIn } from "../../src/disk/lock-doubt.ts";

const TABLE = String.raw`20 1 0:50 / / rw,relatime master:1 - overlay overlay rw
21 20 0:52 /ada/shop /data rw,nosuid - fakeowner /run/host_mark/Users rw,fakeowner
22 21 254:1 /volumes/kvs /data/volume rw - ext4 /dev/vda1 rw
23 20 0:52 /ada/notes /my\040notes rw shared:3 - fakeowner /run/host_mark/Users rw
24 20 0:60 / /nfs rw - nfs4 files:/kvs rw,vers=4.2,local_lock=none
25 20 0:61 / /old rw - nfs files:/old rw,vers=3,nolock,local_lock=all
26 20 0:62 / /share rw - ext4 /dev/vdb rw
27 26 0:63 / /share rw - cifs //files/kvs rw,vers=3.1.1,nobrl
`;

test.for([
  ["/data", "Docker Desktop"],
  ["/data/kvs", "Docker Desktop"],
  ["/my notes", "Docker Desktop"],
  ["/old", "mounted with nolock"],
  ["/share", "mounted with nobrl"],
] as const)("a lock in %s is in doubt: %s", ([path, cause]) => {
  expect(lockDoubtIn(TABLE, path)).toContain(cause);
});

test.for(["/database", "/data/volume", "/nfs"])("a lock in %s holds", (path) => {
  expect(lockDoubtIn(TABLE, path)).toBeUndefined();
});

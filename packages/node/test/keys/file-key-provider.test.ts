import { expect, test } from "vitest";
import { isSecretOfContainer } from "../../src/keys/file-key-provider.ts";

const MOUNTS = `901 880 0:61 /..2026_12_23_05_44_00.1234567890/master.keys /etc/kvs/master.keys ro,relatime - tmpfs tmpfs rw
902 880 8:1 /srv/master.keys /etc/kvs/own.keys ro,relatime - ext4 /dev/sda1 rw
`;

test("a secret of Kubernetes that is mounted with subPath is known by what was mounted", () => {
  const paths = ["/etc/kvs/master.keys", "/etc/kvs/own.keys", "/etc/kvs/other.keys"];

  expect(paths.map((path) => isSecretOfContainer(path, () => MOUNTS))).toEqual([
    true,
    false,
    false,
  ]);
});

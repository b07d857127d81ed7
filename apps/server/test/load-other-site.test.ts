import { noTrace } from "@kvs/env/internal";
import { createNodeEnvironment } from "@kvs/node";
import { expect, test } from "vitest";
import { type ConfigSources, loadConfig } from "../src/settings/load-config.ts";
import { type LoadedSite, loadOtherSite } from "../src/load-other-site.ts";
import { SettingFiles } from "../src/settings/setting-files.ts";

async function load(flags: ConfigSources["flags"]): Promise<LoadedSite | undefined> {
  const [environment, config] = [createNodeEnvironment(), loadConfig({ variables: {}, flags })];
  return loadOtherSite(environment, config, undefined, new SettingFiles(noTrace, config));
}

test("the other site has a source for each host, and a name without the password", async () => {
  const site = await load({ standbyOf: "kvs://ann:secret@db1,[::1]:5001/shop" });

  expect(site?.name).toBe("kvs://db1:5000,[::1]:5001");
  expect(site?.sources().map(({ name }) => name)).toEqual(["db1:5000", "[::1]:5001"]);
});

test.each([
  [{ standbyOf: "db1:5000" }, /standby\.of: .*kvs:\/\/db1:5000/],
  [{ standbyOf: "mongodb://db1" }, /standby\.of: .*must begin with kvs:/],
  [{ standbyOf: "kvs://db1?prefix=/kvs" }, /standby\.of: .*must not have a path prefix/],
  [{ standbyOf: "kvs://db1:port" }, /standby\.of: /],
  [{ standbyOf: "kvs://localhost:5000" }, /localhost:5000 belongs to this site/],
  [
    { standbyOf: "kvs://b:1", clusterNodes: "a=localhost:1,b=b:1", nodeName: "a" },
    /b:1 belongs to this site/,
  ],
  [{ standbyOf: "kvs://ann@db1" }, /ann needs a password.*standby\.secret_file/],
  [{ standbyOf: "kvs://db1", standbySecretFile: "missing" }, /standby\.secret_file: .*ENOENT/],
  [
    { standbyOf: "kvs://ann:x@db1", standbySecretFile: import.meta.filename },
    /already contains a password/,
  ],
  [{ standbyOf: "target", standbySecretFile: "secret" }, /standby\.secret_file: .*kvs:\/\//],
  [{ standbyOf: "kvs://db1", standbyAuthorityFile: "ca" }, /standby\.authority_file: .*kvss:\/\//],
  [
    { standbyOf: "kvs://db1", backupKeyFile: "keys" },
    /backup\.key_file: cannot be used without backup\.to/,
  ],
])("%j is refused by name", async (flags, message) => {
  const loading = load(flags);

  await expect(loading).rejects.toMatchObject({ code: "CONFIG_INVALID" });
  await expect(loading).rejects.toThrow(message);
});

test.each([
  "ann:secret@db1:5000",
  "kvs//ann:secret@db1",
  "KVS://ann:secret@db1",
  "kvs:/ann:secret@db1",
  "kv://ann:secret@db1",
  "kvs://ann:secret/x@db1",
  "ann:1,secret@db1",
])("the mistyped URL %s is refused without showing its password", async (standbyOf) => {
  const loading = load({ standbyOf });

  await expect(loading).rejects.toMatchObject({
    code: "CONFIG_INVALID",
    message: expect.not.stringContaining("secret"),
  });
});

test("a standby of a target may have its key without a backup of its own", () => {
  const flags = { standbyOf: "target", backupKeyFile: "keys" };

  expect(loadConfig({ variables: {}, flags })).toMatchObject(flags);
});

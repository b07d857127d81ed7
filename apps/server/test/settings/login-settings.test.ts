import { noTrace } from "@kvs/env/internal";
import { expect, test } from "vitest";
import { loadConfig } from "../../src/settings/load-config.ts";
import { jwtOptionsOf, loginOptionsOf } from "../../src/settings/login-settings.ts";
import { SettingFiles } from "../../src/settings/setting-files.ts";
import { type ServerConfig } from "../../src/settings/settings.ts";

const load = (variables: Record<string, string>): ServerConfig =>
  loadConfig({ variables, flags: {} });
const NO_FILES = new SettingFiles(noTrace, {});
const JWT = { KVS_JWT_ISSUER: "issuer", KVS_JWT_AUDIENCE: "kvs" };

test.each([
  [{ KVS_FIRST_ADMIN: "root" }, /first_admin_password_file: set both/],
  [{ KVS_JWT_ISSUER: "issuer", KVS_JWT_KEYS_FILE: "keys" }, /audience: JWT login requires both/],
  [JWT, /keys_url: JWT login requires exactly one/],
  [{ KVS_LOGIN: "optional", KVS_HOST: "0.0.0.0" }, /security.login and network.host/],
  [{ KVS_LOGIN: "optional", KVS_VISITOR_DATABASE: "app" }, /visitors would have full access/],
  [{ KVS_JWT_REQUIRED_CLAIMS: "azp=a" }, /JWT login requires both/],
])("%j is refused", (variables, message) => {
  expect(() => load(variables)).toThrow(message);
});

test("the settings become the server's option, beside the variables of kvsctl", async () => {
  const keys = "https://issuer/keys";
  const config = load({
    ...JWT,
    KVS_JWT_KEYS_URL: keys,
    KVS_JWT_ALGORITHMS: "PS256, EdDSA",
    KVS_PASSWORD: "x",
    KVS_NEW_PASSWORD: "y",
  });

  expect(await loginOptionsOf(config, false, await jwtOptionsOf(config, NO_FILES))).toEqual({
    mode: "auto",
    jwt: {
      issuer: "issuer",
      audience: "kvs",
      algorithms: ["PS256", "EdDSA"],
      keys,
      clockToleranceMs: 30_000,
      rolesClaim: "roles",
    },
  });
});

test("the file with the first password is needed only while there is no account", async () => {
  const config = load({ KVS_FIRST_ADMIN: "root", KVS_FIRST_ADMIN_PASSWORD_FILE: "no-such-file" });

  await expect(loginOptionsOf(config, false, undefined)).rejects.toThrow(
    /cannot read no-such-file/,
  );
  expect((await loginOptionsOf(config, true, undefined)).firstAdministrator).toBeUndefined();
});

test("the lists of claims and the visitors' database become the server's option", async () => {
  const config = load({
    ...JWT,
    KVS_JWT_KEYS_URL: "https://issuer/keys",
    KVS_JWT_REQUIRED_CLAIMS: "azp=https://a?b=c, client_id = x,azp=https://d",
    KVS_JWT_REFUSED_CLAIMS: "sts=pending",
    KVS_VISITOR_DATABASE: "app",
  });

  expect(await loginOptionsOf(config, false, await jwtOptionsOf(config, NO_FILES))).toMatchObject({
    visitorDatabase: "app",
    jwt: {
      requiredClaims: { azp: ["https://a?b=c", "https://d"], client_id: ["x"] },
      refusedClaims: { sts: ["pending"] },
    },
  });
});

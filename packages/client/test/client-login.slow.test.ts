import { decodeUtf8, encodeBase64, encodeUtf8 } from "@kvs/codec/internal";
import { type HttpResponse, type KvsError, hashesOf } from "@kvs/env/internal";
import { type ScramSalting, hostedExecutor, saltPassword, scramKeys } from "@kvs/protocol/internal";
import { simulatedCertificate } from "@kvs/sim/internal";
import { describe, expect, test } from "vitest";
import { type ClientOptions } from "../src/client-options.ts";
import { connectWith } from "../src/connect-with.ts";
import { ADMIN, type LoginWorld, nodeCertificate, withLogins } from "./login-world.ts";
import { failureOf, withServer } from "./world.ts";

const REFUSED = { code: "UNAUTHENTICATED", retryable: false, outcome: "none" };
const ANN = { user: "ann", password: "ann's password" };
const PLAIN = { allowPlainCredentials: true };

async function addAnn(world: LoginWorld, roles: string[] = ["write"]): Promise<void> {
  await using admin = await world.connect(ADMIN);
  await admin.users().create(ANN.user, { password: ANN.password, roles });
}

const basic = (pair: string): string => `Basic ${encodeBase64(encodeUtf8(pair))}`;
const textOf = ({ body }: HttpResponse): string => decodeUtf8(body!);
const shown = (certificate: string): ClientOptions => ({ tls: { certificate, key: "key" } });

describe("passwords", () => {
  test("a user logs in by the options or by the URL, and a client without credentials is told what to do", async () => {
    await withLogins({}, async (world) => {
      await using byOptions = await world.connect(ADMIN);
      await using byUrl = await world.connect({}, "root:correct%20horse@n1");
      const failure = await failureOf(world.connect());

      await byOptions.kv.put("key", 1);
      expect(await byUrl.kv.get("key")).toBe(1);
      const identity = { type: "user", name: "root", method: "password", roles: ["admin"] };
      expect([byOptions.whoami(), byUrl.whoami()]).toEqual([identity, identity]);
      expect(failure).toMatchObject(REFUSED);
      expect(String(failure)).toContain("requires a login");
    });
  });

  test("an unknown user, a disabled one and a wrong password get the same error, after one attempt each", async () => {
    await withLogins({}, async (world) => {
      await addAnn(world);
      await using admin = await world.connect(ADMIN);
      await admin.users().change("ann", { isDisabled: true });

      const failures: unknown[] = [];
      for (const given of [{ ...ADMIN, password: "guess" }, { ...ADMIN, user: "nobody" }, ANN]) {
        failures.push(await failureOf(world.connect(given, "n1,n1:5001")));
      }

      expect(failures).toMatchObject([REFUSED, REFUSED, REFUSED]);
      expect(new Set(failures.map(String)).size).toBe(1);
      expect(world.metric("kvs_logins_refused_total")).toBe(3);
      expect(JSON.stringify(world.log)).not.toMatch(/guess|horse/);
    });
  });

  test("after the password has changed, requests fail and the client does not keep guessing", async () => {
    await withLogins({}, async (world) => {
      await addAnn(world);
      await using ann = await world.connect(ANN);
      await using admin = await world.connect(ADMIN);

      await admin.users().change("ann", { password: "another password" });
      await world.sleep(20_000);

      expect(await failureOf(ann.kv.get("key"))).toMatchObject(REFUSED);
      expect(world.metric("kvs_logins_refused_total")).toBe(1);
    });
  });

  test.each([
    ["salt", { salt: new Uint8Array(16).fill(1) }],
    ["iteration count", { iterations: 5000 }],
  ])("a client logs in again after its password was stored with another %s", async (_, changed) => {
    await withLogins({}, async (world) => {
      await addAnn(world);
      await using admin = await world.connect(ADMIN);
      const hashes = hashesOf(world.environment);
      const store = async (salting: ScramSalting): Promise<void> => {
        const { storedKey, serverKey } = scramKeys(
          hashes,
          await saltPassword(hashes, ANN.password, salting),
        );
        const verifier = { ...salting, storedKey, serverKey };
        const change = { action: "changeUser", name: ANN.user, verifier } as const;
        await hostedExecutor(admin as never).execute({ type: "changeAccounts", change }, {});
      };
      const first = { salt: new Uint8Array(16), iterations: 4096 };
      await store(first);
      await using ann = await world.connect(ANN);

      await store({ ...first, ...changed });
      await world.sleep(1000);

      expect(await ann.kv.get("key")).toBeUndefined();
    });
  });

  test("a client that was refused gets another try after 30 seconds", async () => {
    await withLogins({}, async (world) => {
      await addAnn(world);
      await using ann = await world.connect(ANN);
      await using admin = await world.connect(ADMIN);
      await admin.users().change("ann", { isDisabled: true });
      await world.sleep(1000);
      expect(await failureOf(ann.kv.get("key"))).toMatchObject(REFUSED);

      await admin.users().change("ann", { isDisabled: false });
      await world.sleep(31_000);

      expect(await ann.kv.get("key")).toBeUndefined();
    });
  });

  test("a client that one node tells to wait still logs in at another", async () => {
    await withLogins({ nodes: 3 }, async (world) => {
      const follower = world.leader === "n1" ? "n2" : "n1";
      const guess = (): Promise<unknown> =>
        failureOf(world.connect({ ...ADMIN, password: "guess" }, follower));
      await Promise.all(Array.from({ length: 40 }, guess));
      const throttledCount = world.metric("kvs_logins_throttled_total");

      await using admin = await world.connect(
        { ...ADMIN, timeoutMs: 500 },
        `${follower},${world.leader}`,
      );

      expect(world.metric("kvs_logins_throttled_total")).toBe(throttledCount + 1);
      expect(admin.whoami().name).toBe("root");
    });
  });

  test("a follower that lags catches up before it judges a new user, and a cut-off one refuses only for now", async () => {
    await withLogins({ nodes: 3 }, async (world) => {
      const follower = world.leader === "n1" ? "n2" : "n1";
      const others = ["n1", "n2", "n3"].filter((name) => name !== follower);
      await using admin = await world.connect(ADMIN, world.leader);
      const cut = world.simulation.network.partition([[follower], others]);
      await admin.users().create(ANN.user, { password: ANN.password, roles: ["read"] });

      const whileCut = await failureOf(world.connect(ANN, follower));
      await using known = await world.connect(ADMIN, follower);
      const connecting = world.connect(ANN, follower);
      await world.sleep(20);
      cut.heal();
      await using ann = await connecting;

      expect(whileCut).toMatchObject({ code: "UNAUTHENTICATED", retryable: true });
      expect([known.whoami().name, ann.whoami().name]).toEqual(["root", "ann"]);
    });
  });

  test("guesses must wait, also the right one, while the user logs in from elsewhere", async () => {
    await withLogins({}, async (world) => {
      const guess = (password: string): Promise<unknown> =>
        failureOf(connectWith(world.stranger, world.url(), { ...ADMIN, password }));

      const failures = await Promise.all(Array.from({ length: 40 }, (_, at) => guess(`${at}`)));
      const right = await guess(ADMIN.password);
      await using admin = await world.connect(ADMIN);
      await world.sleep(Number((right as KvsError).details["retryAfterMs"]));
      await using later = await connectWith(world.stranger, world.url(), ADMIN);

      const judged = failures.filter((each) => (each as KvsError).code === "UNAUTHENTICATED");
      expect(judged).toHaveLength(10);
      expect(right).toMatchObject({ code: "RATE_LIMITED", retryable: true });
      expect([admin.whoami().name, later.whoami().name]).toEqual(["root", "root"]);
    });
  });

  test("a name with commas, quotes and line breaks stays one field of the log", async () => {
    await withLogins({}, async (world) => {
      const user = 'a,r=b="\n\u001B[31m';

      await failureOf(world.connect({ user, password: "x" }));

      const refusals = world.log.filter(({ message }) => message === "a login was refused");
      expect(refusals).toMatchObject([{ fields: { user } }]);
    });
  });
});

describe("tokens", () => {
  test("an open connection renews its token", async () => {
    await withLogins({ isEncrypted: true }, async (world) => {
      await using admin = await world.connect(ADMIN);
      await world.sleep(5 * 60_000 + 2000);
      world.simulation.host("n1").clock.jump(6 * 60_000);

      world.simulation.network.resetConnections("client", "n1");
      await admin.kv.put("key", 1);

      expect(admin.whoami().method).toBe("token");
    });
  });

  test("a client meets a new leader with its token", async () => {
    await withLogins({ nodes: 3, isEncrypted: true }, async (world) => {
      await using admin = await world.connect(ADMIN, world.leader);
      await admin.cluster().getClusterStatus();

      world.simulation.host(world.leader).kill();
      await admin.kv.put("key", 1);

      expect(admin.whoami().method).toBe("token");
    });
  });

  test.each([
    ["has expired", true],
    ["was never sent, because others could read it", false],
  ])("the password takes the place of a token that %s", async (_how, isEncrypted) => {
    await withLogins({ isEncrypted }, async (world) => {
      await using admin = await world.connect(ADMIN);

      if (isEncrypted) world.simulation.host("n1").clock.jump(11 * 60_000);
      world.simulation.network.resetConnections("client", "n1");
      await admin.kv.put("key", 1);

      expect([admin.whoami().method, world.metric("kvs_logins_total")]).toEqual(["password", 2]);
    });
  });

  test("a token of the old password opens nothing", async () => {
    await withLogins({ isEncrypted: true }, async (world) => {
      await addAnn(world);
      await using ann = await world.connect(ANN);
      await using admin = await world.connect(ADMIN);

      await admin.users().change("ann", { password: "another password" });
      await world.sleep(1000);

      expect(String(await failureOf(ann.kv.get("key")))).toContain("password is wrong");
      expect(world.metric("kvs_logins_refused_total")).toBe(1);
    });
  });
});

describe("keys and certificates", () => {
  test("a key logs in until it expires, and a wrong one never", async () => {
    await withLogins({}, async (world) => {
      await using admin = await world.connect(ADMIN);
      const expiresAtMs = world.environment.clock.wallMs() + 20_000;
      const apiKey = await admin.users().createApiKey("job", { roles: ["read"], expiresAtMs });
      const wrong = apiKey.slice(0, -1) + (apiKey.endsWith("0") ? "1" : "0");

      await using job = await world.connect({ apiKey, ...PLAIN });
      expect(await job.kv.get("key")).toBeUndefined();
      expect(job.whoami()).toEqual({ type: "key", name: "job", method: "key", roles: ["read"] });
      expect(await failureOf(world.connect({ apiKey: wrong, ...PLAIN }))).toMatchObject(REFUSED);
      await world.sleep(21_000);

      const failure = await failureOf(job.kv.get("key"));
      expect(failure).toMatchObject(REFUSED);
      expect(String(failure)).toContain("has expired");
    });
  });

  test.each([{ apiKey: "kvs_secret" }, { jwt: "secret" }, { ...ADMIN, setupCode: "secret" }])(
    "%j is not sent to another machine without TLS",
    async (options) => {
      await withServer({}, async (world) => {
        const failure = await failureOf(world.connect(options));

        expect(String(failure)).toContain("allowPlainCredentials");
        expect(world.server().metrics()).toContain("kvs_connections_total 0");
      });
    },
  );

  test("a certificate logs in as the user of its common name, and a node's gets no data", async () => {
    await withLogins({ isEncrypted: true }, async (world) => {
      await addAnn(world);
      const ofUser = (commonName: string) => shown(simulatedCertificate({ commonName }));

      await using ann = await world.connect(ofUser("ann"));
      await using withPassword = await world.connect({ ...ofUser("ann"), ...ADMIN });
      await using node = await world.connect(shown(nodeCertificate("root")));

      expect(ann.whoami()).toMatchObject({ name: "ann", method: "certificate" });
      expect(withPassword.whoami().name).toBe("root");
      expect(await failureOf(node.kv.get("key"))).toMatchObject({ code: "FORBIDDEN" });
      expect(await failureOf(world.connect(ofUser("nobody")))).toMatchObject(REFUSED);
    });
  });

  test("a node that joins without TLS may ask about the cluster and no more; with TLS it needs a certificate", async () => {
    await withLogins({}, async (world) => {
      await using joining = await world.connect({ name: "kvs-server" });

      expect((await joining.cluster().getClusterStatus()).leaderName).toBe("n1");
      expect(await failureOf(joining.kv.get("key"))).toMatchObject({ code: "FORBIDDEN" });
      expect(await failureOf(joining.cluster().addNode())).toMatchObject({ code: "FORBIDDEN" });
    });
    await withLogins({ isEncrypted: true }, async (world) => {
      expect(await failureOf(world.connect({ name: "kvs-server" }))).toMatchObject(REFUSED);
    });
  });

  test.each([
    { user: "ann" },
    { password: "secret" },
    { ...ANN, apiKey: "secret" },
    { apiKey: "" },
    { jwt: ["secret"] },
    { setupCode: "secret" },
    { allowPlainCredentials: "false" },
  ])("the options %j are refused without being shown", async (options) => {
    await withServer({}, async (world) => {
      const failure = await failureOf(world.connect(options as ClientOptions));

      expect(failure).toMatchObject({ code: "BAD_OPTION" });
      expect(String(failure)).not.toContain("secret");
    });
  });
});

describe("the first administrator", () => {
  test("beyond loopback only the leader's code lets anybody in, once, through any node", async () => {
    await withLogins({ nodes: 3, login: {}, isEncrypted: true }, async (world) => {
      const told = world.log.filter(({ fields }) => fields?.["command"] !== undefined);
      const setupCode = /^kvsctl setup --code (\S+)$/.exec(
        String(told[0]!.fields!["command"]),
      )![1]!;
      const follower = world.leader === "n1" ? "n2" : "n1";

      for (const given of [{}, ADMIN, { ...ADMIN, setupCode: "" }, { ...ADMIN, setupCode: "1" }]) {
        expect(String(await failureOf(world.connect(given)))).toMatch(/UNAUTHENT.*kvsctl setup/);
      }
      await using admin = await world.connect({ ...ADMIN, setupCode }, follower);
      const again = await failureOf(world.connect({ ...ANN, setupCode }));

      expect(told.map(({ node }) => node)).toEqual([world.leader]);
      expect(await admin.users().list()).toMatchObject([{ name: "root", roles: ["admin"] }]);
      expect(String(again)).toContain("already has an administrator");
    });
  });

  test("an open server refuses credentials that it cannot check, needs no code, and closes with its first account", async () => {
    await withLogins({ login: {} }, async (world) => {
      await using anybody = await world.connect();
      const before = await failureOf(world.connect(ADMIN));

      await using admin = await world.connect({ ...ADMIN, ...PLAIN, setupCode: "" });

      expect(String(before)).toContain("does not check credentials");
      expect([anybody.whoami().type, admin.whoami().name]).toEqual(["anonymous", "root"]);
      expect(await failureOf(world.connect())).toMatchObject(REFUSED);
    });
  });

  test("while login is optional, clients without credentials go on, and wrong ones are still refused", async () => {
    await withLogins({ login: { mode: "optional" } }, async (world) => {
      await using admin = await world.connect({ ...ADMIN, ...PLAIN, setupCode: "" });
      await using anybody = await world.connect();

      await anybody.kv.put("key", 1);

      expect(await admin.kv.get("key")).toBe(1);
      expect(await failureOf(world.connect({ ...ADMIN, password: "x" }))).toMatchObject(REFUSED);
    });
  });

  test("login cannot be optional beyond loopback without insecure", async () => {
    const world = withLogins({ login: { mode: "optional" }, isEncrypted: true }, async () => {});

    await expect(world).rejects.toThrow(/login is optional/);
  });
});

describe("HTTP", () => {
  test("each route answers by the caller's credentials and rights", async () => {
    await withLogins({ isEncrypted: true }, async (world) => {
      await addAnn(world, ["read@shop"]);
      await using admin = await world.connect(ADMIN);
      const key = await admin.users().createApiKey("prometheus", { roles: ["monitor"] });
      const statuses = async (authorization?: string): Promise<string> => {
        const answers: HttpResponse[] = [];
        for (const path of ["/ready", "/health", "/metrics", "/cluster"]) {
          answers.push(await world.get(path, authorization));
        }
        const isInFull = textOf(answers[1]!).includes("node_id");
        return `${answers.map(({ status }) => status).join(" ")}${isInFull ? " in full" : ""}`;
      };

      expect(await statuses()).toBe("200 200 401 401");
      expect(await statuses(`Bearer ${key}`)).toBe("200 200 200 200 in full");
      expect(await statuses(basic("root:correct horse"))).toBe("200 200 200 200 in full");
      expect(await statuses(basic("ann:ann's password"))).toBe("200 200 403 403");
      for (const wrong of [basic("root:x"), basic("root"), "Basic /w==", "Bearer a.b.c", "x"]) {
        expect(await statuses(wrong)).toBe("200 401 401 401");
      }
      expect(textOf(await world.get("/health"))).toBe('{"status":"healthy"}\n');
      expect((await world.get("/metrics")).headers?.get("www-authenticate")).toMatch(/^Basic/);
    });
  });

  test("a password that was right a moment ago waits like a wrong one, or guesses would be free", async () => {
    await withLogins({}, async (world) => {
      const right = basic("root:correct horse");
      expect((await world.get("/metrics", right)).status).toBe(200);

      for (let at = 0; at < 10; at++) await world.get("/metrics", basic(`root:${at}`));
      const answer = await world.get("/metrics", right);

      expect([answer.status, answer.headers?.get("retry-after")]).toEqual([429, "3"]);
    });
  });

  test("without TLS /cluster stays open to nodes; a server without accounts ignores a proxy's header", async () => {
    await withLogins({}, async (world) => {
      expect((await world.get("/cluster")).status).toBe(200);
    });
    await withLogins({ login: {} }, async (world) => {
      expect((await world.get("/metrics", basic("proxy:x"))).status).toBe(200);
    });
  });
});

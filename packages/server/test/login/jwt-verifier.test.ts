import { generateKeyPairSync } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { encodeUtf8 } from "@kvs/codec/internal";
import { type Environment, type KvsError, type Network } from "@kvs/env";
import { createNodeEnvironment } from "@kvs/node";
import { SignJWT, UnsecuredJWT } from "jose";
import { expect, test } from "vitest";
import { JwtVerifier } from "../../src/login/jwt-verifier.ts";
import {
  JWT_ALGORITHMS,
  type JwtOptions,
  checkLoginOptions,
} from "../../src/login/login-options.ts";

/** Seconds since 1970, long past: only the environment's clock makes these JWTs valid. */
const NOW = 1_000_000_000;
const CLAIMS = { iss: "issuer", aud: "kvs", sub: "ann", exp: NOW + 60 };
const BASE = { issuer: "issuer", audience: "kvs" };
const KEYS_URL = "https://issuer/keys";

const [OLD, NEW] = ["old", "new"].map((kid) => {
  const { privateKey, publicKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const jwk = { ...publicKey.export({ format: "jwk" }), kid };
  return { kid, privateKey, jwk, pem: publicKey.export({ format: "pem", type: "spki" }) };
});

function sign(claims: object = {}, key = OLD!, header: object = {}): Promise<string> {
  return new SignJWT({ ...CLAIMS, ...claims })
    .setProtectedHeader({ alg: "ES256", kid: key.kid, ...header })
    .sign(key.privateKey);
}

/** An environment whose time and whose issuer the test sets. */
function newWorld() {
  const state = { passedMs: 0, fetches: 0, status: 200, keys: [OLD!.jwk] as object[] };
  const real = createNodeEnvironment();
  const request: Network["request"] = () => {
    state.fetches++;
    return Promise.resolve({ status: state.status, body: encodeUtf8(JSON.stringify(state)) });
  };
  const schedule = (delayMs: number, ring: () => void) => {
    const dueMs = state.passedMs + delayMs;
    return real.clock.schedule(0, () => {
      state.passedMs = Math.max(state.passedMs, dueMs);
      ring();
    });
  };
  const clock = { monotonicMs: () => state.passedMs, wallMs: () => NOW * 1000, schedule };
  const environment = { ...real, clock, network: { request } } as Environment;
  const open = (options: Partial<JwtOptions> = {}): Promise<JwtVerifier> =>
    JwtVerifier.open(environment, { ...BASE, keys: KEYS_URL, ...options });
  return { state, open };
}

const inFile = (keys: unknown): Pick<JwtOptions, "keys"> => ({
  keys: () => Promise.resolve(typeof keys === "string" ? keys : JSON.stringify(keys)),
});

/** `ok`, the reason of the refusal, or another code. */
function outcomeOf(verifier: JwtVerifier, jwt: string): Promise<unknown> {
  return verifier.verify(jwt).then(
    () => "ok",
    ({ code, details }: KvsError) => details["reason"] ?? code,
  );
}

test.each<[object, string]>([
  [{ aud: ["other", "kvs"] }, "ok"],
  [{ exp: NOW - 29 }, "ok"],
  [{ exp: NOW - 30 }, "expired"],
  [{ exp: undefined }, "claims"],
  [{ nbf: NOW + 30 }, "ok"],
  [{ nbf: NOW + 31 }, "claims"],
  [{ iss: "other" }, "claims"],
  [{ aud: "other" }, "claims"],
  [{ aud: undefined }, "claims"],
  [{ sub: "" }, "claims"],
  [{ sub: { $gt: "" } }, "claims"],
  [{ sub: "\uD800" }, "claims"],
  [{ roles: "r ".repeat(257) }, "claims"],
])("a JWT with the claims %o is judged: %s", async (claims, outcome) => {
  expect(await outcomeOf(await newWorld().open(), await sign(claims))).toBe(outcome);
});

test.each<[string | undefined, object, string[]]>([
  [undefined, { roles: ["write@shop", 7, "read"] }, ["read", "write@shop"]],
  ["scope", { scope: "read monitor" }, ["monitor", "read"]],
  ["realm_access.roles", { realm_access: { roles: ["read"] } }, ["read"]],
  ["https://example.com/roles", { "https://example.com/roles": ["read"] }, ["read"]],
  ["constructor.name", {}, []],
])("the claim %s of %j gives the roles %j", async (rolesClaim, claims, roles) => {
  const verifier = await newWorld().open({ rolesClaim });

  const verified = await verifier.verify(await sign(claims));

  expect(verified).toEqual({
    subject: "ann",
    roles,
    payload: { ...CLAIMS, ...claims },
    expiresAtMs: (NOW + 90) * 1000,
  });
});

test("a JWT chooses neither its key nor its algorithm", async () => {
  const { state, open } = newWorld();
  const verifier = await open({ ...inFile(OLD!.pem), algorithms: ["ES256", "HS256"] });
  const byPublicKey = new SignJWT(CLAIMS).setProtectedHeader({ alg: "HS256" });
  const forged = [
    new UnsecuredJWT(CLAIMS).encode(),
    await byPublicKey.sign(encodeUtf8(OLD!.pem)),
    await sign({}, NEW, { jwk: NEW!.jwk, jku: KEYS_URL }),
    `${await sign()} `,
  ];

  for (const jwt of forged) expect(await outcomeOf(verifier, jwt)).toBe("signature");
  expect(await outcomeOf(verifier, await sign())).toBe("ok");
  expect(
    await outcomeOf(await open({ ...inFile(OLD!.jwk), algorithms: ["RS256"] }), await sign()),
  ).toBe("signature");
  expect(state.fetches).toBe(0);
});

test("a new key is fetched at most every ten seconds, and a withdrawn one ends within five minutes", async () => {
  const { state, open } = newWorld();
  const verifier = await open();
  const [byOld, byNew] = [await sign(), await sign({}, NEW)];
  state.keys = [OLD!.jwk, NEW!.jwk];

  expect(await outcomeOf(verifier, byNew)).toBe("signature");
  state.passedMs += 10_000;
  expect(await Promise.all([1, 2].map(() => outcomeOf(verifier, byNew)))).toEqual(["ok", "ok"]);
  expect(state.fetches).toBe(2);
  state.keys = [NEW!.jwk];
  state.passedMs += 300_000;
  verifier.sweep();
  await outcomeOf(verifier, byNew);

  expect([await outcomeOf(verifier, byOld), state.fetches]).toEqual(["signature", 3]);
});

test.each<[string, unknown]>([
  ["in PEM", `# old\r\n${OLD!.pem.replaceAll("\n", "\r\n")}\n# new\n${NEW!.pem}`],
  ["in a set", { keys: [OLD!.jwk, NEW!.jwk] }],
])("each of two keys %s serves a JWT without a kid", async (_, keys) => {
  const verifier = await newWorld().open(inFile(keys));

  for (const key of [OLD, NEW]) {
    expect(await outcomeOf(verifier, await sign({}, key, { kid: undefined }))).toBe("ok");
    expect(await outcomeOf(verifier, await sign({ exp: 1 }, key, { kid: undefined }))).toBe(
      "expired",
    );
  }
});

test("a file in PEM that is replaced counts within ten seconds", async () => {
  const { state, open } = newWorld();
  let file = OLD!.pem;
  const verifier = await open({ keys: () => Promise.resolve(file) });

  file = NEW!.pem;
  state.passedMs += 10_000;

  expect(await outcomeOf(verifier, await sign({}, NEW))).toBe("ok");
  expect(await outcomeOf(verifier, await sign({}, OLD))).toBe("signature");
});

test.each([
  [OLD!.pem + NEW!.pem.slice(0, 80), "truncated"],
  [OLD!.pem + NEW!.pem.replace(/\n.*\n/, "\n"), "key 2 is damaged"],
])("a damaged file in PEM keeps the server from starting (%#)", async (file, words) => {
  await expect(newWorld().open(inFile(file))).rejects.toThrow(words);
});

test("a kid that may be new is worth another try, and a wrong signature is not", async () => {
  const verifier = await newWorld().open();

  await expect(verifier.verify(await sign({}, NEW))).rejects.toMatchObject({ retryable: true });
  await expect(verifier.verify(await sign({}, NEW, { kid: "old" }))).rejects.toMatchObject({
    retryable: false,
  });
});

test("while the issuer is down, JWTs wait if there are no keys yet, and are checked with the earlier ones if there are", async () => {
  const { state, open } = newWorld();
  state.status = 500;
  const verifier = await open();
  const outcomes: unknown[] = [];

  for (const status of [500, 200, 500]) {
    state.status = status;
    state.passedMs += 300_000;
    verifier.sweep();
    outcomes.push(await outcomeOf(verifier, await sign()));
  }

  expect(outcomes).toEqual(["OVERLOADED", "ok", "ok"]);
});

test.each([{ status: 500 }, { keys: [] }])(
  "the first JWTs of an issuer that has answered %j wait together for one more reading",
  async (atStart) => {
    const { state, open } = newWorld();
    Object.assign(state, atStart);
    const [jwt, verifier] = [await sign(), await open()];
    expect(await outcomeOf(verifier, jwt)).not.toBe("ok");
    const { fetches, passedMs } = Object.assign(state, { status: 200, keys: [OLD!.jwk] });

    const outcomes = await Promise.all([outcomeOf(verifier, jwt), outcomeOf(verifier, jwt)]);

    expect(outcomes).toEqual(["ok", "ok"]);
    expect(state).toMatchObject({ fetches: fetches + 1, passedMs: passedMs + 1000 });
  },
);

test("a shared secret counts in a file, and not if the issuer publishes it", async () => {
  const { state, open } = newWorld();
  const secret = Buffer.alloc(32, 7);
  state.keys = [{ kty: "oct", k: secret.toString("base64url") }];
  const jwt = await new SignJWT(CLAIMS).setProtectedHeader({ alg: "HS256" }).sign(secret);
  const algorithms = ["HS256"];

  expect(await outcomeOf(await open({ algorithms, ...inFile(state) }), jwt)).toBe("ok");
  expect(await outcomeOf(await open({ algorithms }), jwt)).toBe("OVERLOADED");
  await expect(open(inFile("a secret"))).rejects.toThrow(/^BAD_OPTION(?!.*a secret)/);
});

test.each<Partial<JwtOptions>>([
  { audience: "" },
  { algorithms: ["none"] },
  { algorithms: [] },
  { keys: "http://issuer/keys" },
  { keys: "http://127.0.0.1.issuer/keys" },
  { keys: "https://user:secret@issuer/keys" },
])("the options %j are refused", (options) => {
  const jwt = { ...BASE, keys: KEYS_URL };

  expect(() => checkLoginOptions({ jwt })).not.toThrow();
  expect(() => checkLoginOptions({ jwt: { ...jwt, ...options } })).toThrow(/BAD_OPTION/);
});

/** A clone of github.com/C2SP/wycheproof. */
const WYCHEPROOF = process.env["WYCHEPROOF_DIR"];

interface Vectors {
  readonly testGroups: readonly {
    readonly public?: object;
    readonly private: object;
    readonly tests: readonly { tcId: number; jws: unknown; result: string }[];
  }[];
}

/**
 * The vectors that are judged otherwise here:
 *
 * - 346, 347, 350 and 351 are refused: their keys name another algorithm than their headers.
 * - 367 and 370 are accepted: they are called invalid, and have the same text as the valid 357.
 * - 372 and 373 are refused: they have a "?" in their base64.
 */
const DIFFERENCES: Readonly<Record<string, readonly number[]>> = {
  signature: [346, 347, 350, 351, 367, 370, 372, 373],
  key: [],
};

test.for(["signature", "key"])(
  "signatures are judged as in Wycheproof's json_web_%s_test",
  async (name, { skip }) => {
    skip(WYCHEPROOF === undefined, "WYCHEPROOF_DIR names no clone of C2SP/wycheproof");
    const path = join(WYCHEPROOF!, "testvectors_v1", `json_web_${name}_test.json`);
    const { testGroups } = JSON.parse(readFileSync(path, "utf8")) as Vectors;
    const differing: number[] = [];

    for (const group of testGroups) {
      const options = { ...inFile(group.public ?? group.private), algorithms: JWT_ALGORITHMS };
      const verifier = await newWorld()
        .open(options)
        .catch(() => undefined);
      for (const { tcId, jws, result } of group.tests) {
        const text = typeof jws === "string" ? jws : JSON.stringify(jws);
        // No payload holds claims, and the verifier looks at them only under a good signature.
        const isSigned = verifier !== undefined && (await outcomeOf(verifier, text)) === "claims";
        if (isSigned !== (result === "valid")) differing.push(tcId);
      }
    }

    expect(testGroups.length).toBeGreaterThan(20);
    expect(differing).toEqual(DIFFERENCES[name]);
  },
);

test.each<[object, string]>([
  [{}, "ok"],
  [{ azp: "https://b", sts: "active" }, "ok"],
  [{ azp: ["https://c", "https://a"] }, "ok"],
  [{ azp: "https://c" }, "claims"],
  [{ azp: undefined }, "claims"],
  [{ azp: { toString: 1 } }, "claims"],
  [{ org: { verified: false } }, "claims"],
  [{ sts: "pending" }, "claims"],
  [{ sts: ["active", "pending"] }, "claims"],
  [{ "https://a.example/org": { status: "suspended" } }, "claims"],
  [{ "https://a.example/org": [{ status: "active" }, { status: "suspended" }] }, "claims"],
  [{ "https://a.example/org": { status: "active" } }, "ok"],
])("with required and refused claims, a JWT with %j gets %s", async (claims, outcome) => {
  const verifier = await newWorld().open({
    requiredClaims: { azp: ["https://a", "https://b"], "org.verified": ["true"] },
    refusedClaims: { sts: ["pending"], "https://a.example/org.status": ["suspended"] },
  });

  const jwt = await sign({ azp: "https://a", org: { verified: true }, ...claims });

  expect(await outcomeOf(verifier, jwt)).toBe(outcome);
});

test.each([{ azp: "https://a" }, { azp: [] }, { azp: [1] }, ["azp"], "azp"])(
  "the option requiredClaims %j is refused",
  (requiredClaims) => {
    const jwt = { ...BASE, keys: KEYS_URL, requiredClaims } as unknown as JwtOptions;

    expect(() => checkLoginOptions({ jwt })).toThrow("`requiredClaims` must");
  },
);

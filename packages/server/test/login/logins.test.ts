import { setImmediate as nextTurn } from "node:timers/promises";
import { type Environment, type KvsError, hashesOf } from "@kvs/env/internal";
import { createNodeEnvironment } from "@kvs/node";
import {
  type ClusterStatus,
  SCRAM_ITERATIONS_MIN,
  saltPassword,
  scramKeys,
  scramVerifier,
} from "@kvs/protocol/internal";
import { expect, onTestFinished, test, vi } from "vitest";
import { type Accounts } from "../../src/accounts/account-view.ts";
import { type Origin } from "../../src/login/login-log.ts";
import { signToken } from "../../src/login/login-token.ts";
import { Logins } from "../../src/login/logins.ts";

const PASSWORD = "correct horse";
const real = createNodeEnvironment();
const hashes = hashesOf(real);
const tokenKey = real.random.fill(new Uint8Array(32));
const scram = await scramVerifier(hashes, real.random, PASSWORD, SCRAM_ITERATIONS_MIN);
const ANN = { name: "ann", stamp: "first", scram, roles: [], isDisabled: false, createdAtMs: 0 };

function from(address: string): Origin {
  return { connection: 0, address, identity: undefined, action: "http", details: {} };
}

/** Logins for Ann alone, at a time that stands still. `hold` keeps all later slow hashes from ending. */
function newLogins(): { logins: Logins; hold: () => void } {
  let isHeld = false;
  const environment = {
    ...real,
    clock: { monotonicMs: () => 0, wallMs: () => 0, schedule: () => ({ cancel: () => undefined }) },
    hashes: {
      ...hashes,
      pbkdf2Sha256: (password: Uint8Array, salt: Uint8Array) =>
        isHeld
          ? new Promise(() => undefined)
          : hashes.pbkdf2Sha256(password, salt, SCRAM_ITERATIONS_MIN),
    },
  } as unknown as Environment;
  const accounts = {
    hasAccounts: true,
    tokenKey,
    user: (name) => (name.normalize("NFC") === ANN.name ? ANN : undefined),
    catchUp: () => Promise.resolve(),
  } as Accounts;
  const status = (): ClusterStatus => ({ role: "leader" }) as ClusterStatus;
  const logins = new Logins(environment, { options: {}, accounts, status });
  return { logins, hold: () => void (isHeld = true) };
}

function codeOf(login: Promise<unknown>): Promise<string> {
  return login.then(
    () => "ok",
    ({ code }: KvsError) => code,
  );
}

test("nothing that the store holds is enough to make a token", async () => {
  const { logins } = newLogins();
  const { clientKey } = scramKeys(hashes, await saltPassword(hashes, PASSWORD, scram));
  const claims = { name: ANN.name, stamp: ANN.stamp, expiresAtMs: 1000 };
  const userOf = (guess: Uint8Array): string | undefined =>
    logins.withToken(from("a"), signToken(hashes, tokenKey, { ...claims, clientKey: guess }))?.name;

  const stored = [scram.storedKey, scram.serverKey, tokenKey, new Uint8Array(32), new Uint8Array()];

  expect(stored.map(userOf)).toEqual(stored.map(() => undefined));
  expect(userOf(clientKey)).toBe("ann");
});

test("a full queue of slow hashes does not let a guesser try remembered passwords for free", async () => {
  const { logins, hold } = newLogins();
  await logins.withPassword(from("monitor"), "ann", PASSWORD);
  hold();
  for (let at = 0; at < 16; at++) void logins.withPassword(from("other"), `user ${at}`, "");
  await nextTurn();
  const guesses = [...Array.from({ length: 50 }, (_, at) => `guess ${at}`), PASSWORD, "last"];

  const codes = await Promise.all(
    guesses.map((guess) => codeOf(logins.withPassword(from("guesser"), "ann", guess))),
  );

  expect(codes.slice(-3)).toEqual(["RATE_LIMITED", "RATE_LIMITED", "RATE_LIMITED"]);
  expect(await codeOf(logins.withPassword(from("monitor"), "ann", PASSWORD))).toBe("ok");
});

test("long names and passwords are refused without being normalized, which takes quadratic time", async () => {
  const { logins } = newLogins();
  const marks = `a${"\u0301".repeat(2000)}${"\u0316".repeat(2000)}`;
  const normalize = vi.spyOn(String.prototype, "normalize");
  onTestFinished(() => normalize.mockRestore());

  const login = await logins.withScram(from("a"), `n,,n=${marks},r=nonce`);
  const codes = [
    await codeOf(Promise.resolve("").then((final) => login.finish(final))),
    await codeOf(logins.withPassword(from("a"), marks, PASSWORD)),
    await codeOf(logins.withPassword(from("a"), "ann", marks)),
  ];

  expect(codes).toEqual(["UNAUTHENTICATED", "UNAUTHENTICATED", "UNAUTHENTICATED"]);
  expect(Math.max(...normalize.mock.contexts.map((text) => String(text).length))).toBeLessThan(100);
});

test("guesses that are sent at once get no more tries than those that are sent in turn", async () => {
  const { logins } = newLogins();
  const tryAll = (address: string, passwords: string[]): Promise<string[]> =>
    Promise.all(passwords.map((each) => codeOf(logins.withPassword(from(address), "ann", each))));
  const polls = await tryAll("monitor", Array<string>(40).fill(PASSWORD));
  const guesses = Array.from({ length: 12 }, (_, at) => `guess ${at}`);

  const codes = await tryAll("guesser", [...guesses, PASSWORD]);

  expect(new Set(polls)).toEqual(new Set(["ok"]));
  expect(codes.slice(9)).toEqual(["UNAUTHENTICATED", ...Array<string>(3).fill("RATE_LIMITED")]);
});

/** SCRAM of `@kvs/protocol`, with the real hashes that its own tests do not have. */
import { decodeBase64 } from "@kvs/codec";
import { createRandom, hashesOf } from "@kvs/env";
import { createNodeEnvironment } from "@kvs/node";
import { ScramClient, ScramServer, saltPassword, scramKeys, scramVerifier } from "@kvs/protocol";
import { expect, test } from "vitest";

const hashes = hashesOf(createNodeEnvironment());

test("both sides make the exchange of RFC 7677, section 3", async () => {
  const salting = { salt: decodeBase64("W22ZaJ0SNY7soEsUEjb6gQ==")!, iterations: 4096 };
  const verifier = {
    ...salting,
    ...scramKeys(hashes, await saltPassword(hashes, "pencil", salting)),
  };
  const nonce = "rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";

  const client = new ScramClient(hashes, "user", nonce.slice(0, 20));
  const server = new ScramServer(hashes, client.first, nonce.slice(20));
  const challenge = server.challenge(verifier);
  const final = await client.answer(challenge, (given) => saltPassword(hashes, "pencil", given));
  const last = server.verify(final, verifier)!;

  expect([client.first, challenge, final, last]).toEqual([
    "n,,n=user,r=rOprNGfwEbeRWgbNEkqO",
    `r=${nonce},s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096`,
    `c=biws,r=${nonce},p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=`,
    "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=",
  ]);
  expect([client.isSignedBy(last), client.isSignedBy(last.replace("6", "7"))]).toEqual([
    true,
    false,
  ]);
});

test.each([
  ["I\u00ADX", "IX", true],
  ["\u2168", "IX", true],
  ["caf\u00E9", "cafe\u0301", true],
  ["a\u00A0b", "a b", true],
  ["\u2764\uFE0F", "\u2764", true],
  ["USER", "user", false],
  ["a ", "a", false],
])("that %j and %j are one password is %s", async (left, right, isSame) => {
  const [first, second] = await Promise.all(
    [left, right].map((password) => scramVerifier(hashes, createRandom(1), password, 1)),
  );

  expect(hashes.areEqual(first!.storedKey, second!.storedKey)).toBe(isSame);
});

test.each(["a,b=c", "=2C", "=3D2C", "line\nbreak", "\u{1F600}"])(
  "the name %j arrives as it is",
  (user) => {
    expect(new ScramServer(hashes, new ScramClient(hashes, user, "x").first, "y").user).toBe(user);
  },
);

test.each(["", "n,,n=,r=x", "n,,n=a,r=", "n,,n=a=b,r=x", "n,a=root,n=a,r=x", "n,,m=x,n=a,r=x"])(
  "the first message %j is refused",
  (first) => {
    expect(() => new ScramServer(hashes, first, "y")).toThrow(/PROTOCOL_HANDSHAKE/);
  },
);

/** SCRAM of `@kvs/protocol`, with the real hashes that its own tests do not have. */
import { decodeBase64, encodeBase64, encodeUtf8 } from "@kvs/codec/internal";
import { createRandom, hashesOf } from "@kvs/env/internal";
import { createNodeEnvironment } from "@kvs/node";
import {
  ScramClient,
  ScramServer,
  saltPassword,
  scramKeys,
  scramVerifier,
} from "@kvs/protocol/internal";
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

const SALTED = new Uint8Array(32);
const VERIFIER = { salt: new Uint8Array(16), iterations: 4096, ...scramKeys(hashes, SALTED) };

test.each([
  ["r=xy,s=AAAA,i=4096", "accepted"],
  ["r=xy,s=AAAA,i=2000000,e=extension", "accepted"],
  ["r=xy,s=AAAA,i=4095", "accepts only 4096 to 2000000"],
  ["r=xy,s=AAAA,i=2000001", "accepts only 4096 to 2000000"],
  ["r=x,s=AAAA,i=4096", "does not follow SCRAM"],
  ["r=yx,s=AAAA,i=4096", "does not follow SCRAM"],
  ["r=xy,s=!,i=4096", "does not follow SCRAM"],
  ["m=extension,r=xy,s=AAAA,i=4096", "does not follow SCRAM"],
])("for a client with the nonce x, the challenge %s is: %s", async (challenge, outcome) => {
  const client = new ScramClient(hashes, "user", "x");

  const answer = client.answer(challenge, () => Promise.resolve(SALTED));

  expect(await answer.then(() => "accepted", String)).toContain(outcome);
});

test("a client that has not answered accepts no signature, not even an empty one", () => {
  expect(new ScramClient(hashes, "user", "x").isSignedBy("")).toBe(false);
});

test.each([
  ["n,,", "c=biws,r=xy", [], true],
  ["y,,", "c=eSws,r=xy,e=extension", [], true],
  ["y,,", "c=biws,r=xy", [], false],
  ["n,,", "c=biws,r=xz", [], false],
  ["n,,", "c=biws,r=xy", [0], false],
])(
  "after the header %s, the right proof for %s with the further bytes %j is accepted: %s",
  (header, bare, further, isAccepted) => {
    const server = new ScramServer(hashes, `${header}n=user,r=x`, "y");
    const signed = encodeUtf8(`n=user,r=x,${server.challenge(VERIFIER)},${bare}`);
    const signature = hashes.hmacSha256(VERIFIER.storedKey, signed);
    const proof = VERIFIER.clientKey.map((byte, at) => byte ^ signature[at]!);

    const final = `${bare},p=${encodeBase64(Uint8Array.of(...proof, ...further))}`;

    expect(server.verify(final, VERIFIER) !== undefined).toBe(isAccepted);
    expect(server.clientKey).toEqual(isAccepted ? VERIFIER.clientKey : undefined);
  },
);

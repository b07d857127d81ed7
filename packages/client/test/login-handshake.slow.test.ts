/** Handshakes that no proper client or server would make. */
import { type DocumentValue, decodeDocument, encodeDocument } from "@kvs/codec";
import { type Connection, type Environment, hashesOf, sleep } from "@kvs/env/internal";
import {
  type Credentials,
  RequestCode,
  ScramClient,
  type Welcome,
  helloDocument,
  readHello,
  readWelcome,
  saltPassword,
  welcomeDocument,
} from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { HELLO_ID } from "../src/channel.ts";
import { connectWith } from "../src/connect-with.ts";
import { ADMIN, withLogins } from "./login-world.ts";
import { SERVER_URL, failureOf, withScript } from "./world.ts";

type Message = readonly DocumentValue[];

const STATS: Message = [2, RequestCode.STATS, 1000];

function hello(credentials: unknown): Message {
  const document = helloDocument({ versions: [1], database: "default", client: "test" });
  return [1, RequestCode.HELLO, 1000, encodeDocument({ ...document, credentials } as never)];
}

/** A connection that sends whatever it is given. */
class Raw {
  readonly answers: Message[] = [];
  isClosed = false;
  readonly #environment: Environment;
  readonly #connection: Connection;

  private constructor(environment: Environment, connection: Connection) {
    this.#environment = environment;
    this.#connection = connection;
    connection.start({
      frame: (bytes) => this.answers.push(...(decodeDocument(bytes) as Message[])),
      closed: () => (this.isClosed = true),
    });
  }

  static async open(environment: Environment): Promise<Raw> {
    return new Raw(environment, await environment.network.connect("ws://n1:5000/v1"));
  }

  /** Sends frames, and returns what answers them: `challenge`, `welcome`, `answer`, or the code of an error. */
  async send(...frames: (readonly Message[] | Uint8Array)[]): Promise<string[]> {
    const from = this.answers.length;
    for (const frame of frames) {
      this.#connection.send(frame instanceof Uint8Array ? frame : encodeDocument(frame));
    }
    await sleep(this.#environment.clock, 100);
    const words = this.answers.slice(from).map(([id, status, field]) => {
      if (status !== 0) return field as string;
      if (id !== 1) return "answer";
      return readWelcome(field as Uint8Array).challenge === undefined ? "welcome" : "challenge";
    });
    return [...new Set(words)];
  }

  get welcome(): Welcome {
    return readWelcome(this.answers.at(-1)![2] as Uint8Array);
  }

  /** Asks for a challenge. Returns the first HELLO, and the credentials of the second. */
  async begin(user: string = ADMIN.user): Promise<{ first: Message; proof: Credentials }> {
    const hashes = hashesOf(this.#environment);
    const scram = new ScramClient(hashes, user, "nonce");
    const first = hello({ method: "password", text: scram.first });
    await this.send([first]);
    const text = await scram.answer(this.welcome.challenge!, (salting) =>
      saltPassword(hashes, ADMIN.password, salting),
    );
    return { first, proof: { method: "proof", text, takesToken: true } };
  }
}

test("a login that was overheard opens no other connection, and no open one anew", async () => {
  await withLogins({}, async ({ environment }) => {
    const [honest, replaying] = [await Raw.open(environment), await Raw.open(environment)];
    const { first, proof } = await honest.begin();

    expect(await honest.send([hello(proof)], [STATS])).toEqual(["welcome", "answer"]);
    expect(await replaying.send([first], [hello(proof)], [STATS])).toEqual([
      "challenge",
      "UNAUTHENTICATED",
    ]);
    expect(await honest.send([hello(proof)], [first])).toEqual(["PROTOCOL_HANDSHAKE"]);
    expect(replaying.isClosed).toBe(true);
  });
});

test("no other order of first message, proof and request gets an answer", async () => {
  await withLogins({}, async ({ environment }) => {
    const { first, proof } = await (await Raw.open(environment)).begin();
    const anonymous = hello(null);
    const token = hello({ method: "token", text: "" });
    const orders: Message[][][] = [
      [[hello(proof)], [first]],
      [[token]],
      [[first, STATS]],
      [[first, hello(proof)]],
      [[first], [STATS]],
      [[first], [first]],
      [[first], [anonymous]],
      [[first], [token]],
      [[hello({ method: "password" })]],
      [[hello("root")]],
      [[hello({ method: "password", text: "p=tls-unique,,n=root,r=x" })]],
    ];

    for (const frames of orders) {
      const raw = await Raw.open(environment);
      const words = await raw.send(...frames, [STATS]);

      expect(words.filter((word) => word !== "challenge")).toEqual(["PROTOCOL_HANDSHAKE"]);
      expect(raw.isClosed).toBe(true);
    }
  });
});

test("a proof that is cut short, as a text or as a frame, ends the connection", async () => {
  await withLogins({}, async (world) => {
    for (let length = 1; length < 190; length++) {
      const [cutText, cutFrame] = [
        await Raw.open(world.environment),
        await Raw.open(world.environment),
      ];
      const { proof } = await cutText.begin();
      const frame = encodeDocument([hello((await cutFrame.begin()).proof)]);

      const text = proof.text.slice(0, length % proof.text.length);
      const ofText = await cutText.send([hello({ ...proof, text })], [STATS]);
      const ofFrame = await cutFrame.send(frame.subarray(0, 1 + (length % (frame.length - 1))), [
        STATS,
      ]);

      expect([ofText, ofFrame]).toEqual([["UNAUTHENTICATED"], ["PROTOCOL_MALFORMED"]]);
      await world.sleep(3000); // for the throttle
    }
  });
});

test("a token opens a connection at once, earns no other, and is void with any character changed", async () => {
  await withLogins({}, async ({ environment }) => {
    const raw = await Raw.open(environment);
    await raw.send([hello((await raw.begin()).proof)]);
    const { token = "" } = raw.welcome.login!;
    const tryToken = async (text: string): Promise<[Raw, string[]]> => {
      const other = await Raw.open(environment);
      const credentials = { method: "password", text: "n,,n=root,r=x", token: text };
      return [other, await other.send([hello(credentials)])];
    };

    const [other, words] = await tryToken(token);

    expect([words, other.welcome.login?.token]).toEqual([["welcome"], undefined]);
    expect(await other.send([hello({ method: "token", text: "" })])).toEqual([
      "PROTOCOL_HANDSHAKE",
    ]);
    for (let at = 0; at < token.length; at++) {
      const changed = token.slice(0, at) + (token[at] === "A" ? "B" : "A") + token.slice(at + 1);
      expect((await tryToken(changed))[1]).toEqual(["challenge"]);
    }
  });
});

test("an unknown user has a salt of its own that stays, and the iterations of a real one", async () => {
  await withLogins({}, async ({ environment }) => {
    const saltings: string[] = [];
    for (const user of ["root", "nobody", "nobody", "other"]) {
      const raw = await Raw.open(environment);
      await raw.begin(user);
      saltings.push(raw.welcome.challenge!.replace(/^r=[^,]*,/, ""));
    }

    expect(saltings[1]).toBe(saltings[2]);
    expect(new Set(saltings).size).toBe(3);
    expect(new Set(saltings.map((each) => `${each.length} ${each.split(",")[1]}`)).size).toBe(1);
  });
});

test("an unfinished login is bounded in time, in bytes and in number", async () => {
  await withLogins({}, async (world) => {
    const [slow, long] = [await Raw.open(world.environment), await Raw.open(world.environment)];
    await long.begin();
    expect(await long.send(new Uint8Array(1 << 20))).toEqual(["PROTOCOL_HANDSHAKE"]);
    await world.sleep(8000);
    await slow.begin();
    await world.sleep(2500);
    expect(slow.answers.at(-1)![2]).toBe("DEADLINE_EXCEEDED");

    const oldest = await Raw.open(world.stranger);
    const silent = await Promise.all(Array.from({ length: 999 }, () => Raw.open(world.stranger)));
    await using admin = await world.connect(ADMIN);
    await world.sleep(100);

    expect(admin.whoami().name).toBe("root");
    expect([oldest.isClosed, silent.some(({ isClosed }) => isClosed)]).toEqual([true, false]);
  });
});

const LOGIN = { type: "user", name: "root", method: "password", roles: [] } as const;
const challengeOf = (first: string, iterations = 4096): Partial<Welcome> => ({
  challenge: `r=${first.split("r=").at(-1)}more,s=c2FsdA==,i=${iterations}`,
});

test.each<[string, (text: string, count: number) => Partial<Welcome>, RegExp]>([
  ["ignores the credentials", () => ({}), /did not check/],
  ["skips the challenge", () => ({ login: { ...LOGIN, method: "token" } }), /did not prove/],
  [
    "does not know the password",
    (text, count) =>
      count === 0 ? challengeOf(text) : { login: { ...LOGIN, signature: "v=AA==" } },
    /did not prove/,
  ],
  ["wants a cheap proof", (text) => challengeOf(text, 4095), /4095 password hash iterations/],
  ["wants an endless one", (text) => challengeOf(text, 2e9), /2000000000 password hash iterations/],
  ["repeats the challenge of another", () => challengeOf("r=old"), /does not follow SCRAM/],
  ["challenges twice", (text) => challengeOf(text), /unexpected authentication challenge/],
])("a client refuses a server that %s", async (_what, answer, message) => {
  await withScript(
    (connection, frame, count) => {
      const [[, , , document]] = decodeDocument(frame) as [Message];
      const { text } = readHello(document as Uint8Array).credentials!;
      const welcome = welcomeDocument({
        version: 1,
        nodeId: "n",
        release: "0.3.0",
        ...answer(text, count),
      });
      connection.send(encodeDocument([[HELLO_ID, 0, encodeDocument(welcome)]]));
    },
    async (environment) => {
      expect(String(await failureOf(connectWith(environment, SERVER_URL, ADMIN)))).toMatch(message);
    },
  );
});

import { encodeDocument } from "@kvs/codec";
import { type AccessRequest, RequestCode } from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { type Message } from "../peer.ts";
import { keyOf, withServer } from "../world.ts";

const { AS, AT, AT_COMMIT, BEGIN, FENCED, GET, PUT, RELAXED, WITHIN } = RequestCode;
const TIMEOUT_MS = 60_000;
const KEY = keyOf("a");
const VALUE = encodeDocument({ a: 1 });
const CLAIMS = encodeDocument({ sub: "ann" });

/** The members of a context that only an envelope sets. */
function membersSetIn({ context }: AccessRequest): string[] {
  const members = ["claims", "lease", "consistency", "at", "transaction"] as const;
  return members.filter((member) => context[member] !== undefined);
}

test.for<{ envelope: string; message: Message; members?: string[] }>([
  { envelope: "AS", message: [AS, CLAIMS, GET, KEY], members: ["claims"] },
  { envelope: "AS and AT", message: [AS, CLAIMS, AT, 1, GET, KEY], members: ["claims", "at"] },
  {
    envelope: "RELAXED, AS and AT",
    message: [RELAXED, null, 0, AS, CLAIMS, AT, 1, GET, KEY],
    members: ["claims", "consistency", "at"],
  },
  {
    envelope: "FENCED and AS",
    message: [FENCED, ["job", "ann", AS, CLAIMS, PUT, KEY, VALUE]],
    members: ["claims", "lease"],
  },
  { envelope: "WITHIN", message: [WITHIN, 1, GET, KEY], members: ["transaction"] },
  { envelope: "AT_COMMIT", message: [AT_COMMIT, 1, 0, PUT, KEY, VALUE], members: ["transaction"] },
  { envelope: "a malformed AS", message: [AS, CLAIMS, RequestCode.PING] },
])(
  "a get inherits nothing from an earlier request with $envelope",
  async ({ message, members }) => {
    const seen: string[][] = [];
    const authorize = (asked: AccessRequest): boolean => {
      seen.push(membersSetIn(asked));
      return false;
    };
    await withServer({ server: { authorize } }, async ({ peer }) => {
      const client = await peer();
      await client.fields(BEGIN, encodeDocument({}));
      const [code, ...fields] = message;

      client.send([1, code!, TIMEOUT_MS, ...fields], [2, GET, TIMEOUT_MS, KEY]);
      await Promise.all([client.answerTo(1), client.answerTo(2)]);

      expect(seen).toEqual(members === undefined ? [[]] : [members, []]);
    });
  },
);

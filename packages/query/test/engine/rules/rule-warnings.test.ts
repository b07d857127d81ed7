import type { DocumentRules } from "@kvs/protocol";
import { expect, test } from "vitest";
import { newStorage, withDatabase } from "../../fixture.ts";

const OWN = { _id: "$$user.sub" };
const FREE = { ...OWN, plan: "free" };
const BY_DELETE = 'change the fixed field "plan" by deleting';
const BY_INSERT = 'any value in the fixed field "plan"';

test.each<[DocumentRules, string[]]>([
  [{ write: OWN }, [BY_DELETE]],
  [{ write: OWN, insert: FREE }, [BY_DELETE]],
  [{ write: { plan: { $in: ["free", "trial"] } } }, [BY_DELETE]],
  [{ write: OWN, delete: false }, [BY_INSERT]],
  [{ update: OWN, insert: { $or: [FREE, OWN] } }, [BY_INSERT]],
  [{ update: OWN, insert: { plan: { $type: "string" } } }, [BY_INSERT]],
  [{ update: OWN, insert: { plan: { $exists: true } } }, [BY_INSERT]],
  [{ update: OWN, insert: { plan: { $exists: false } } }, []],
  [{ write: { plan: { $in: "$$user.sub" } } }, []],
  [{ update: OWN }, []],
  [{ write: OWN, insert: false }, []],
  [{ update: OWN, insert: FREE }, []],
  [{ write: FREE }, []],
  [{ update: { owner: "$$user.sub" } }, ['set "owner" to an array that contains other values']],
  [{ delete: { owner: "$$user.sub" } }, []],
])("setRules with a fixed plan and %j warns of %j", (rules, expected) =>
  withDatabase(newStorage(), async (db) => {
    const { warnings } = await db.collection("profiles").setRules({ ...rules, fixed: ["plan"] });

    expect(warnings).toEqual(expected.map((part) => expect.stringContaining(part)));
  }),
);

test("setRules suggests an index for a field that is compared with a converted claim", () =>
  withDatabase(newStorage(), async (db) => {
    const read = { owner: { $toObjectId: "$$user.sub" } };

    const { suggestedIndexes } = await db.collection("notes").setRules({ read });

    expect(suggestedIndexes).toEqual([{ collection: "notes", key: { owner: 1 } }]);
  }));

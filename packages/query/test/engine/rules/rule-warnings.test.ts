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
  [{ update: OWN, insert: { $nor: [{ plan: { $exists: true } }] } }, []],
  [{ update: OWN, insert: { $nor: [{ plan: { $exists: false } }] } }, [BY_INSERT]],
  [{ update: OWN, insert: { $or: [FREE, { plan: "trial" }] } }, []],
  [{ update: OWN, insert: { $or: [{ ...OWN, plan: { $exists: true } }] } }, [BY_INSERT]],
  [{ update: OWN, insert: { pla: "free", "plan.name": "free" } }, [BY_INSERT]],
  [{ insert: FREE, delete: { plan: "paid" } }, [BY_DELETE]],
  [{ insert: { plan: "free", n: 1 }, delete: { plan: { $in: ["free"] } } }, []],
  [{ write: { plan: { $gte: "free" } } }, [BY_DELETE]],
  [{ write: { plan: { $in: "$$user.plans" } } }, [BY_DELETE]],
  [{ write: { plan: { $in: ["free", /trial/u] } } }, [BY_DELETE]],
  [{ update: OWN }, []],
  [{ write: OWN, insert: false }, []],
  [{ update: OWN, insert: FREE }, []],
  [{ write: FREE }, []],
  [{ update: { owner: "$$user.sub" } }, ['set "owner" to an array that contains other values']],
  [{ delete: { owner: "$$user.sub" } }, []],
  [{ insert: { ...FREE, owner: "$$user.sub" } }, ['set "owner" to an array']],
  [{ update: { owner: { $gte: "$$user.sub" } } }, []],
  [{ update: { owner: { $ne: "$$user.sub" } } }, []],
  [{ update: { $nor: [{ owner: "$$user.sub" }] } }, []],
  [{ update: { "$$user.org": "$$user.sub" } }, []],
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

test("setRules does not warn of a fixed _id, of a field whose parent is checked, or of a typed one", () =>
  withDatabase(newStorage(), async (db) => {
    const notes = db.collection("notes");
    await notes.setSchema({ properties: { owner: { type: "object" } } });
    const insert = { plan: null, "owner.id": "$$user.sub" };

    const { warnings } = await notes.setRules({ insert, fixed: ["_id", "plan.name"] });

    expect(warnings).toEqual([]);
  }));

test("setRules warns of a lookup in a collection that does not exist, if a rule uses it", () =>
  withDatabase(newStorage(), async (db) => {
    const lookup = { from: "members", match: {}, field: "team" };

    const { warnings } = await db.collection("notes").setRules({
      let: { teams: lookup, unused: lookup },
      delete: { team: { $in: "$$teams" } },
    });

    expect(warnings).toEqual([expect.stringContaining("the lookup $$teams matches nothing")]);
  }));

import { json } from "../reply.ts";
import { type Route } from "../route.ts";
import { FLAG, OBJECT, TEXT, choice, described, listOf, output } from "../schema.ts";

export const AUDIT_ROUTES: readonly Route[] = [
  {
    name: "listAuditRecords",
    at: "GET /audit",
    summary: "Returns up to 100 records from a node's audit log, newest first.",
    requests: ["auditRecords"],
    query: {
      before: described(TEXT, "The `next` value from an earlier response."),
      user: TEXT,
      database: TEXT,
      category: choice("login", "admin", "write", "read", "server"),
      action: TEXT,
      failed: described(FLAG, "Returns only failed and denied requests."),
      skipViews: described(
        FLAG,
        "Leaves out successful requests that only list accounts, tenants, operations or audit records, and uses of login tokens.",
      ),
    },
    answers: {
      200: output(
        { node: TEXT, isOn: FLAG, records: listOf(OBJECT) },
        {
          next: described(
            TEXT,
            "Absent once the oldest record is reached. May be present even if the response has few or no records.",
          ),
        },
      ),
    },
    takesNode: true,
    async run(call) {
      const { query } = call.asked;
      const { before, user, database, category, action } = query as Record<
        string,
        string | undefined
      >;
      const filter = { before, user, database, category, action, failed: query["failed"] === true };
      const skipsViews = query["skipViews"] === true;
      const { lines, ...page } = await call.execute(
        { type: "auditRecords", ...filter, skipsViews },
        {},
      );
      return json({ ...page, records: lines.map((line): unknown => JSON.parse(line)) });
    },
  },
];

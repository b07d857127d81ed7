import { useLiveQuery } from "kvsdb/react";
import { useState } from "react";
import { db, post } from "./db.ts";
import { Form } from "./form.tsx";
import { Issues } from "./issues.tsx";
import { Members } from "./members.tsx";
import { Closed } from "./closed.tsx";
import { Search } from "./search.tsx";

const tabs = Object.entries({ Issues, Closed, Search, Members });

export default function App({ email }: { email: string }) {
  const mine = useLiveQuery(
    () => db.collection("members").find({ filter: { email }, sort: { team: 1 }, limit: 100 }),
    [email],
  );
  const ids = mine.documents?.map(({ team }) => team) ?? [];
  const { documents: teams, error } = useLiveQuery(
    () => db.collection("teams").find({ filter: { _id: { $in: ids } } }),
    [ids.join()],
  );
  const [teamId, setTeamId] = useState("");
  const [[tabName, Tab], setTab] = useState(tabs[0]);
  if (!mine.documents || !teams) return <p>{(mine.error ?? error)?.message ?? "Loading…"}</p>;

  const team = teams.find(({ _id }) => _id === teamId) ?? teams.at(0);
  const create = (data: FormData) => post("/api/teams", data.get("name") as string).then(setTeamId);
  return (
    <>
      <nav>
        <select aria-label="Team" hidden={!team} value={team?._id} onChange={(e) => setTeamId(e.target.value)}>
          {teams.map(({ _id, name, owner }) => <option key={_id} value={_id}>{name} ({owner})</option>)}
        </select>
        <Form button="Create team" action={create}>
          <input name="name" placeholder="New team" required />
        </Form>
      </nav>
      <nav>
        {team && tabs.map((tab) => (
          <button key={tab[0]} aria-current={tab[0] === tabName} onClick={() => setTab(tab)}>{tab[0]}</button>
        ))}
      </nav>
      {team ? <Tab key={team._id} team={team} email={email} /> : <p>You aren't in a team yet.</p>}
    </>
  );
}

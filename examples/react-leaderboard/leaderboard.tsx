import { useLiveQuery } from "kvsdb/react";
import type { Database } from "kvsdb/web";
import { type ReactNode, useState } from "react";

interface Team {
  readonly _id: string;
  readonly points: number;
}

/** The best teams. The buttons only write to the database: the live query brings every change to every page. */
export function Leaderboard({ db, size }: { db: Database; size: number }): ReactNode {
  const teams = db.collection<Team>("teams");
  const { documents, error } = useLiveQuery(
    () => teams.find({ sort: { points: -1, _id: 1 }, limit: size }),
    [db, size],
  );
  const [writeError, setWriteError] = useState<Error>();

  async function addPoint(_id: string): Promise<void> {
    setWriteError(undefined);
    await teams.updateOne({ _id }, { $inc: { points: 1 } }, { upsert: true }).catch(setWriteError);
  }

  if (error !== undefined) return <p role="alert">{error.message}</p>;
  if (documents === undefined) return <p>Loading…</p>;
  return (
    <>
      <ol>
        {documents.map(({ _id, points }) => (
          <li key={_id}>
            <span>{_id}</span> <b>{points}</b>
            <button aria-label={`Add a point for ${_id}`} onClick={() => void addPoint(_id)}>
              +1
            </button>
          </li>
        ))}
      </ol>
      <form action={(form) => addPoint(form.get("team") as string)}>
        <input name="team" aria-label="Team" placeholder="Team" required />
        <button>Add a point</button>
      </form>
      {writeError && <p role="alert">{writeError.message}</p>}
    </>
  );
}

import { connect } from "kvsdb/web";
import { StrictMode } from "react";
import { createRoot } from "react-dom/client";
import { Leaderboard } from "./leaderboard.tsx";

const url = (import.meta.env["VITE_KVS_URL"] as string | undefined) ?? "kvs://127.0.0.1:5000/game";
const root = createRoot(document.querySelector("#root")!);

try {
  const db = await connect(url);
  root.render(
    <StrictMode>
      <Leaderboard db={db} size={5} />
    </StrictMode>,
  );
} catch (error) {
  root.render(<p role="alert">{(error as Error).message}</p>);
}

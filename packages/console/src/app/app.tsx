import { type VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { Api } from "../api/api.ts";
import { type Caller, type Session, SessionContext } from "../api/session.ts";
import { Loading } from "../ui/loaded.tsx";
import { ErrorNotice } from "../ui/notice.tsx";
import { Frame } from "./frame.tsx";

export function App(): VNode {
  const [session, setSession] = useState<Session>();
  const [error, setError] = useState<unknown>();
  useEffect(() => {
    const api = new Api({ base: new URL("v1", location.href).href });
    api.get<Caller>("/me").then((caller) => setSession({ api, caller, logOut() {} }), setError);
  }, []);
  if (session === undefined)
    return error === undefined ? <Loading /> : <ErrorNotice error={error} />;
  return (
    <SessionContext.Provider value={session}>
      <Frame />
    </SessionContext.Provider>
  );
}

import { type VNode } from "preact";
import { SessionContext } from "../api/session.ts";
import { Button } from "../ui/button.tsx";
import { Loading } from "../ui/loaded.tsx";
import { ErrorNotice } from "../ui/notice.tsx";
import { Frame } from "./frame.tsx";
import { Entrance, LoginPage } from "./login-page.tsx";
import { useLogin } from "./login-state.ts";

/** The frame, or what stands between the user and it. */
export function App(): VNode {
  const { state, login } = useLogin();
  const retry = <Button onClick={() => void login.start()}>Try again</Button>;
  switch (state.type) {
    case "starting":
      return <Loading />;
    case "failed":
      return (
        <Entrance title="The console cannot start">
          <ErrorNotice error={state.error} />
          {retry}
        </Entrance>
      );
    case "foreign":
      return (
        <Entrance title="Allow this address">
          <p>
            The server accepts requests only from pages opened at an IP address, at{" "}
            <code>localhost</code>, or at an address listed in <code>network.allowed_origins</code>.
            Add this address to that setting, or restart the server with this flag:
          </p>
          <pre class="card">--allowed-origins {location.origin}</pre>
          {retry}
        </Entrance>
      );
    case "needsLink":
      return (
        <Entrance title="Open the link from your terminal">
          <p>
            <code>kvsctl console</code> prints a single-use link, and a new one after each use. Open
            the most recent link.
          </p>
        </Entrance>
      );
    case "needsLogin":
      return (
        <LoginPage hasEnded={state.hasEnded} logIn={(credentials) => login.logIn(credentials)} />
      );
    case "ready":
      break;
  }
  return (
    <SessionContext.Provider value={state.session}>
      <Frame />
    </SessionContext.Provider>
  );
}

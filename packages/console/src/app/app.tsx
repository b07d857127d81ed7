import { type VNode } from "preact";
import { SessionContext } from "../api/session.ts";
import { Button } from "../ui/button.tsx";
import { Loading } from "../ui/loaded.tsx";
import { ErrorNotice } from "../ui/notice.tsx";
import { Frame } from "./frame.tsx";
import { Entrance, LoginDialog, LoginPage } from "./login-page.tsx";
import { useLogin } from "./login-state.ts";

/** The frame, or what stands between the user and it. */
export function App(): VNode {
  const { state, login } = useLogin();
  const retry = <Button onClick={() => void login.start()}>Try again</Button>;
  const logOut = (): void => void login.logOut();
  switch (state.type) {
    case "starting":
    case "loggingOut":
      return <Loading />;
    case "failed":
      return (
        <Entrance title="The console cannot start">
          <ErrorNotice error={state.error} />
          {retry}
          {state.canLogOut && <Button onClick={logOut}>Log out</Button>}
        </Entrance>
      );
    case "logoutFailed":
      return <LogoutFailure error={state.error} onRetry={logOut} onForget={() => login.forget()} />;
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
      {state.hasEnded && (
        <LoginDialog logIn={(credentials) => login.logIn(credentials)} onLogOut={logOut} />
      )}
    </SessionContext.Provider>
  );
}

function LogoutFailure(props: {
  error: unknown;
  onRetry: () => void;
  onForget: () => void;
}): VNode {
  return (
    <Entrance title="The logout failed">
      <ErrorNotice error={props.error} />
      <p>
        Your login token may still work, on any node, for up to eight hours. Try again, or change
        your password on another node to revoke all your tokens.
      </p>
      <Button kind="primary" onClick={props.onRetry}>
        Try again
      </Button>
      <Button onClick={props.onForget}>Leave without revoking it</Button>
    </Entrance>
  );
}

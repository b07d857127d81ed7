import { type ComponentChildren, type VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { Button } from "../ui/button.tsx";
import { Dialog } from "../ui/dialog.tsx";
import { TextField } from "../ui/field.tsx";
import { ErrorNotice, Notice } from "../ui/notice.tsx";
import { Tabs } from "../ui/tabs.tsx";
import { Brand } from "./frame.tsx";
import { type Credentials } from "./login-state.ts";

const METHODS = [
  { id: "password", title: "Account" },
  { id: "bearer", title: "API key or JWT" },
] as const;

export interface LoginPageProps {
  /** Whether the server has stopped accepting an earlier login. */
  readonly hasEnded: boolean;
  readonly logIn: (credentials: Credentials) => Promise<void>;
}

export function LoginPage(props: LoginPageProps): VNode {
  return (
    <Entrance title="Log in">
      <LoginForm {...props} />
    </Entrance>
  );
}

/** Covers a page that has unsaved work, when its login has ended. */
export function LoginDialog(
  props: Pick<LoginPageProps, "logIn"> & { onLogOut: () => void },
): VNode {
  // Escape closes a dialog whatever the user then answers, so it is opened anew.
  const [round, setRound] = useState(0);
  const close = (): void => {
    setRound(round + 1);
    props.onLogOut();
  };
  return (
    <Dialog key={round} title="Log in again to keep your work" onClose={close}>
      <LoginForm hasEnded logIn={props.logIn} />
    </Dialog>
  );
}

function LoginForm({ hasEnded, logIn }: LoginPageProps): VNode {
  const [method, setMethod] = useState<"password" | "bearer">("password");
  const [user, setUser] = useState("");
  const [password, setPassword] = useState("");
  const [bearer, setBearer] = useState("");
  const [attempt, setAttempt] = useState<{ isBusy: boolean; error?: unknown }>();
  const submit = (event: Event): void => {
    event.preventDefault();
    if (attempt?.isBusy === true) return;
    setAttempt({ isBusy: true });
    const credentials =
      method === "password" ? { user: user.trim(), password } : { bearer: bearer.trim() };
    logIn(credentials).catch((error: unknown) => setAttempt({ isBusy: false, error }));
  };
  return (
    <>
      {hasEnded && attempt === undefined && (
        <Notice>Your login has expired, or your account has changed.</Notice>
      )}
      {!isSecureContext && (
        <Notice kind="warning">
          This connection is not encrypted, so others on the network can read what you enter. Start
          the server with <code>--network-encryption tls</code> and a certificate, and use https.
        </Notice>
      )}
      <form class="stack" onSubmit={submit}>
        <Tabs label="Login method" tabs={METHODS} selected={method} onSelect={setMethod}>
          {method === "password" ? (
            <>
              <TextField
                label="User"
                required
                autocomplete="username"
                value={user}
                onValue={setUser}
              />
              <TextField
                label="Password"
                type="password"
                required
                autocomplete="current-password"
                value={password}
                onValue={setPassword}
              />
            </>
          ) : (
            <TextField
              label="Key or token"
              type="password"
              required
              hint="Stored in this browser tab until you log out or close the tab."
              value={bearer}
              onValue={setBearer}
            />
          )}
        </Tabs>
        <ErrorNotice error={attempt?.error} />
        <Button type="submit" kind="primary" isBusy={attempt?.isBusy === true}>
          Log in
        </Button>
      </form>
    </>
  );
}

/** A page without the sidebar. Its first field gets the focus. */
export function Entrance({
  title,
  children,
}: {
  title: string;
  children: ComponentChildren;
}): VNode {
  const main = useRef<HTMLElement>(null);
  useEffect(() => {
    document.title = `${title} · KVS`;
    if (document.activeElement === document.body) main.current?.querySelector("input")?.focus();
  }, [title]);
  return (
    <main ref={main} class="entrance">
      <Brand />
      <div class="card stack">
        <h1>{title}</h1>
        {children}
      </div>
    </main>
  );
}

/**
 * Finds out how the console may use its server, and logs in and out.
 *
 * A password is sent once, in exchange for a token. The token, or an API key or a JWT, is kept in the storage of the tab: it
 * survives a reload, and is gone when the tab closes. No cookie is used, so no other page can act for the user.
 */
import { useEffect, useMemo, useState } from "preact/hooks";
import { isApiError } from "../api/api-error.ts";
import { Api } from "../api/api.ts";
import { type Caller, type Session } from "../api/session.ts";
import { navigate, parseRoute } from "./route.ts";
import { readStored, store } from "./storage.ts";

export type LoginState =
  | { readonly type: "starting" }
  | { readonly type: "failed"; readonly error: unknown }
  /** The server does not accept the origin of this page. */
  | { readonly type: "foreign" }
  /** `kvsctl console` has no accounts, and prints a link in place of a password. */
  | { readonly type: "needsLink" }
  | { readonly type: "needsLogin"; readonly hasEnded: boolean }
  | { readonly type: "ready"; readonly session: Session };

export type Credentials =
  | { readonly user: string; readonly password: string }
  | { readonly bearer: string };

export function useLogin(): { readonly state: LoginState; readonly login: Login } {
  const [state, setState] = useState<LoginState>({ type: "starting" });
  const login = useMemo(() => new Login(setState), []);
  useEffect(() => {
    // A link that is pasted into an open tab changes only the hash.
    const follow = (): void => void (linkCode() !== undefined && login.start());
    void login.start();
    addEventListener("hashchange", follow);
    return () => removeEventListener("hashchange", follow);
  }, []);
  return { state, login };
}

export class Login {
  readonly #base = new URL("v1", location.href).href;
  readonly #anonymous = new Api({ base: this.#base });
  readonly #show: (state: LoginState) => void;
  /** Answers to the requests of an earlier session must not end this one. */
  #api: Api | undefined;

  constructor(show: (state: LoginState) => void) {
    this.#show = show;
  }

  /** Continues with the link in the URL, with what the tab has stored, or without credentials. Never rejects. */
  async start(): Promise<void> {
    const [code, stored] = [linkCode(), readStored("sessionStorage", "bearer")];
    if (code !== undefined) navigate("#/", { isReplacing: true });
    try {
      // A browser names the page in this request, and not in a GET. So a foreign origin shows before the first write.
      await this.#anonymous.call("OPTIONS", "/login");
      if (code === undefined) return await this.#enter(stored);
      // The link may be the one that this tab has used already.
      await this.#enter(await this.#tokenFor(`Bearer ${code}`).catch(() => stored));
    } catch (error) {
      if (isApiError(error, "NOT_API") && error.status === 403) this.#show({ type: "foreign" });
      else if (isApiError(error, "UNAUTHENTICATED") && !error.retryable)
        this.#leave(error, stored !== undefined);
      else this.#show({ type: "failed", error });
    }
  }

  /** @throws {ApiError} */
  async logIn(credentials: Credentials): Promise<void> {
    if ("bearer" in credentials) {
      if (/^[!-~]+$/.test(credentials.bearer)) return this.#enter(credentials.bearer);
      throw new Error(
        "invalid API key or JWT: it must contain only printable ASCII characters, without spaces",
      );
    }
    const bytes = new TextEncoder().encode(`${credentials.user}:${credentials.password}`);
    return this.#enter(await this.#tokenFor(`Basic ${btoa(String.fromCodePoint(...bytes))}`));
  }

  async #tokenFor(authorization: string): Promise<string> {
    return (await this.#anonymous.post<{ token: string }>("/login", { headers: { authorization } }))
      .token;
  }

  async #enter(bearer: string | undefined): Promise<void> {
    const api: Api = new Api({
      base: this.#base,
      bearer,
      onLoggedOut: (error) => api === this.#api && this.#leave(error, bearer !== undefined),
    });
    const caller = await api.get<Caller>("/me");
    const logOut = (): void => {
      this.#leave(undefined, false);
      // The tab has forgotten the token even if the server cannot be told.
      if (caller.type === "user") api.post("/logout").catch(() => undefined);
    };
    // A certificate cannot be logged out, and the secret of `kvsctl console` ends with its process.
    const canLogOut = bearer !== undefined && caller.name !== FOLDER_CALLER;
    this.#api = api;
    store("sessionStorage", "bearer", bearer);
    this.#show({ type: "ready", session: { api, caller, logOut: canLogOut ? logOut : undefined } });
  }

  #leave(error: unknown, hasEnded: boolean): void {
    this.#api = undefined;
    store("sessionStorage", "bearer", undefined);
    const needsLink = isApiError(error) && error.details["reason"] === "link";
    this.#show(needsLink ? { type: "needsLink" } : { type: "needsLogin", hasEnded });
  }
}

/** The name under which `kvsctl console` lets its user in. */
const FOLDER_CALLER = "kvsctl console";

/** The secret in a link of `kvsctl console`, `#/login?code=…`. */
function linkCode(): string | undefined {
  const { segments, query } = parseRoute(location.hash);
  return segments[0] === "login" ? query.get("code") : undefined;
}

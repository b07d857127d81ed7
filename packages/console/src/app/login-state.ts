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
import { forgetUnsavedWork, hasUnsavedWork, mayLeave } from "./unsaved-work.ts";

export type LoginState =
  | { readonly type: "starting" }
  | { readonly type: "failed"; readonly error: unknown; readonly canLogOut: boolean }
  | { readonly type: "loggingOut" }
  /** The server has not confirmed the logout, so the token may still work. */
  | { readonly type: "logoutFailed"; readonly error: unknown }
  /** The server does not accept the origin of this page. */
  | { readonly type: "foreign" }
  /** `kvsctl console` has no accounts, and prints a link in place of a password. */
  | { readonly type: "needsLink" }
  | { readonly type: "needsLogin"; readonly hasEnded: boolean }
  /** With `hasEnded`, the page is kept for its unsaved work, and the user must log in again. */
  | { readonly type: "ready"; readonly session: Session; readonly hasEnded?: true };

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
  #session: Session | undefined;
  #bearer: string | undefined;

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
      else {
        this.#bearer = stored;
        this.#show({ type: "failed", error, canLogOut: stored !== undefined });
      }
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
    const user = credentials.user.replaceAll(":", "%3A"); // a colon would end the name
    const bytes = new TextEncoder().encode(`${user}:${credentials.password}`);
    return this.#enter(await this.#tokenFor(`Basic ${btoa(String.fromCodePoint(...bytes))}`));
  }

  /** Revokes the token, unless the user prefers to keep unsaved work. Never rejects. */
  async logOut(): Promise<void> {
    if (!mayLeave("session")) return;
    const bearer = this.#bearer;
    this.#session = undefined;
    forgetUnsavedWork();
    // A reload must not continue the session, whatever the server answers.
    store("sessionStorage", "bearer", undefined);
    this.#show({ type: "loggingOut" });
    try {
      if (bearer?.startsWith(TOKEN_PREFIX) === true) {
        const signal = AbortSignal.timeout(LOGOUT_MS);
        await new Api({ base: this.#base, bearer }).post("/logout", { signal });
      }
    } catch (error) {
      const isVoid = isApiError(error, "UNAUTHENTICATED") && !error.retryable;
      if (!isVoid) {
        this.#show({ type: "logoutFailed", error });
        return;
      }
    }
    this.forget();
  }

  /** Shows the login page, without telling the server. */
  forget(): void {
    this.#leave(undefined, false);
  }

  async #tokenFor(authorization: string): Promise<string> {
    return (await this.#anonymous.post<{ token: string }>("/login", { headers: { authorization } }))
      .token;
  }

  async #enter(bearer: string | undefined): Promise<void> {
    const caller = await new Api({ base: this.#base, bearer }).get<Caller>("/me");
    const kept = this.#session;
    if (
      kept !== undefined &&
      (kept.caller.type !== caller.type || kept.caller.name !== caller.name)
    )
      throw new Error(`to keep your unsaved work, log in as ${kept.caller.name}`);
    this.#bearer = bearer;
    store("sessionStorage", "bearer", bearer);
    this.#session = kept ?? this.#newSession(caller);
    this.#show({ type: "ready", session: this.#session });
  }

  #newSession(caller: Caller): Session {
    const bearerOf = (): string | undefined => (session === this.#session ? this.#bearer : first);
    const first = this.#bearer;
    const api = new Api({
      base: this.#base,
      get bearer() {
        return bearerOf();
      },
      onLoggedOut: (error) => {
        if (session !== this.#session) return;
        if (canLogOut && hasUnsavedWork()) this.#show({ type: "ready", session, hasEnded: true });
        else this.#leave(error, first !== undefined);
      },
    });
    // A certificate cannot be logged out, and the secret of `kvsctl console` ends with its process.
    const canLogOut = first !== undefined && caller.name !== FOLDER_CALLER;
    const session: Session = {
      api,
      caller,
      logOut: canLogOut ? () => void this.logOut() : undefined,
    };
    return session;
  }

  #leave(error: unknown, hasEnded: boolean): void {
    this.#session = undefined;
    this.#bearer = undefined;
    forgetUnsavedWork();
    store("sessionStorage", "bearer", undefined);
    const needsLink = isApiError(error) && error.details["reason"] === "link";
    this.#show(needsLink ? { type: "needsLink" } : { type: "needsLogin", hasEnded });
  }
}

/** Only a token from `/v1/login` can be revoked. An API key or a JWT is just forgotten. */
const TOKEN_PREFIX = "kvt_";
const LOGOUT_MS = 15_000;

/** The name under which `kvsctl console` lets its user in. */
const FOLDER_CALLER = "kvsctl console";

/** The secret in a link of `kvsctl console`, `#/login?code=…`. */
function linkCode(): string | undefined {
  const { segments, query } = parseRoute(location.hash);
  return segments[0] === "login" ? query.get("code") : undefined;
}

import { createContext } from "preact";
import { useContext } from "preact/hooks";
import { type Api } from "./api.ts";
import type { Identity } from "@kvs/protocol";

/** The answer of `GET /v1/me`. */
export type Caller = Pick<Identity, "type" | "name" | "roles">;

export interface Session {
  readonly api: Api;
  readonly caller: Caller;
  /** Absent if there is no login to end. */
  readonly logOut: (() => void) | undefined;
}

export const SessionContext = createContext<Session | undefined>(undefined);

export function useSession(): Session {
  return useContext(SessionContext)!;
}

/** The client, with the credentials of the user. */
export function useApi(): Api {
  return useSession().api;
}

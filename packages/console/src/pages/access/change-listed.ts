import { isApiError } from "../../api/api-error.ts";
import { type Api, ifUnchanged } from "../../api/api.ts";

/** A user, a role, an API key or a tenant, as its list has shown it. */
export interface Listed {
  readonly name: string;
  readonly etag: string;
}

/** Sends a change that the server refuses if its subject is no longer as the user has seen it. */
export async function changeListed(
  api: Api,
  method: "PUT" | "PATCH" | "DELETE",
  to: string,
  { seen, body }: { readonly seen: Listed; readonly body?: object },
): Promise<void> {
  try {
    await api.call(method, to, { body, headers: ifUnchanged(seen.etag) });
  } catch (error) {
    if (!isApiError(error, "VERSION_MISMATCH")) throw error;
    throw new Error(
      `nothing was changed, because someone else has changed or deleted ${seen.name} since this page was loaded; ` +
        "close this dialog to see the current state",
      { cause: error },
    );
  }
}

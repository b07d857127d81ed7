import { type ComponentChildren, type VNode } from "preact";
import { isApiError, messageOf } from "../api/api-error.ts";

export interface NoticeProps {
  readonly kind?: "info" | "success" | "warning" | "danger";
  readonly children: ComponentChildren;
}

/** A message in its place. One of the kind `danger` has the role `alert`, the others `status`. */
export function Notice({ kind = "info", children }: NoticeProps): VNode {
  return (
    <div class={`notice ${kind}`} role={kind === "danger" ? "alert" : "status"}>
      {children}
    </div>
  );
}

/** An error in the server's words, which name the right if one is missing. Nothing for `undefined`. */
export function ErrorNotice({ error }: { readonly error: unknown }): VNode | null {
  if (error === undefined) return null;
  const isUnsure = isApiError(error) && error.outcome === "unknown";
  return (
    <Notice kind="danger">
      {messageOf(error)}
      {isUnsure && " If this was a change, it may have taken effect."}
      {isApiError(error) && error.status > 0 && error.code !== "NOT_API" && (
        <code class="notice-code">{error.code}</code>
      )}
    </Notice>
  );
}

import { type ComponentChildren, type VNode } from "preact";

export interface BadgeProps {
  readonly kind?: "plain" | "accent" | "success" | "warning" | "danger";
  readonly children: ComponentChildren;
}

export function Badge({ kind = "plain", children }: BadgeProps): VNode {
  return <span class={`badge ${kind}`}>{children}</span>;
}

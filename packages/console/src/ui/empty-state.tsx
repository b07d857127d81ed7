import { type ComponentChildren, type VNode } from "preact";
import { Icon, type IconName } from "./icon.tsx";

export interface EmptyStateProps {
  readonly title: string;
  readonly icon?: IconName;
  /** Says what to do. */
  readonly children?: ComponentChildren;
  readonly action?: ComponentChildren;
}

export function EmptyState({ title, icon, children, action }: EmptyStateProps): VNode {
  return (
    <div class="empty-state">
      {icon && <Icon name={icon} />}
      <strong>{title}</strong>
      {children !== undefined && <p>{children}</p>}
      {action}
    </div>
  );
}

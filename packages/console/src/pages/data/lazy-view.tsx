import { type ComponentType, type VNode } from "preact";
import { useLoad } from "../../api/use-load.ts";
import { Loading } from "../../ui/loaded.tsx";
import { Notice } from "../../ui/notice.tsx";

export interface LazyViewProps<Props> {
  /** It must stay the same function. */
  readonly load: () => Promise<ComponentType<Props>>;
  readonly props: Props;
}

/** A component whose code is loaded at its first use. */
export function LazyView<Props extends object>({ load, props }: LazyViewProps<Props>): VNode {
  const { value, error } = useLoad(async () => ({ View: await load() }), [load]);
  if (value !== undefined) return <value.View {...props} />;
  if (error === undefined) return <Loading />;
  return (
    <Notice kind="danger">
      This part of the console cannot be loaded. Check that the server is running, and reload the
      page.
    </Notice>
  );
}

import type { ClusterStatus } from "@kvs/protocol";
import { type VNode } from "preact";
import { isApiError, messageOf } from "../../api/api-error.ts";
import { formatTime } from "../../ui/format.ts";
import { Notice } from "../../ui/notice.tsx";
import { type Watched, isRefusal } from "./cluster-watch.ts";

/** A host and a port, and nothing else that a URL can hold. */
const ADDRESS = /^(?:[\w.-]+|\[[\da-f:.]+\]):\d{1,5}$/i;

/** Says that the node that serves the page does not answer, and where the other consoles are. Nothing while it answers. */
export function StaleNotice({ watched }: { readonly watched: Watched }): VNode | null {
  const { failure, servingName = "", nodes } = watched;
  if (failure === undefined) return null;
  const { status, heardMs } = nodes.get(servingName) ?? {};
  const reason = isApiError(failure) && failure.status > 0 ? ` ${messageOf(failure)}` : "";
  if (isRefusal(failure)) {
    return (
      <Notice kind="danger">
        The server refuses your requests.{reason}
        {heardMs !== undefined && ` The data shown is from ${formatTime(heardMs)}.`}
      </Notice>
    );
  }
  if (status === undefined) {
    return (
      <Notice kind="danger">The server is unreachable.{reason} Retrying automatically.</Notice>
    );
  }
  return (
    <Notice kind="danger">
      <p>
        <strong>{servingName}, which serves this page, is unreachable.</strong>
        {reason} The data shown is from {formatTime(heardMs!)}, and may be out of date. The page
        will update automatically when {servingName} is back.
      </p>
      <OtherConsoles status={status} />
    </Notice>
  );
}

/** Links to the same page on the nodes other than the one whose status this is. */
export function OtherConsoles({ status }: { readonly status: ClusterStatus }): VNode | null {
  const others = [
    ...status.members.filter(({ role }) => role !== "witness"),
    ...(status.replicas ?? []),
  ].filter(({ name, address }) => name !== status.nodeName && ADDRESS.test(address));
  const page = /^#\/[a-z]+/.exec(location.hash)?.[0] ?? "";
  if (others.length === 0) return null;
  return (
    <p class="cluster-links">
      Other nodes may have newer information. Open the console of{" "}
      {others.map(({ name, address }) => (
        <a key={name} href={`${location.protocol}//${address}/${page}`}>
          {name}
        </a>
      ))}
    </p>
  );
}

// The problems of routes, certificates and proxies, as the services have recorded them.
import { type RecordType, tryDecode } from "../../frameworks/runtime/records/codec.ts";
import { HTTP_INGRESS_ID } from "../../frameworks/services/ingress/http/proxy-spec.ts";
import {
  HTTP_INGRESS_STORE,
  INGRESS_RECORDS,
  type SiteStatus,
} from "../../frameworks/services/ingress/http/records.ts";
import { findBuiltInStore } from "../../state/built-in/principal.ts";
import type { ClusterState } from "../../state/model.ts";
import { unfilteredState } from "../../state/visibility/unfiltered.ts";
import type { Cause } from "../causes/model.ts";

/** A user who may view a service may view its status, although the store itself is hidden. */
function read<Value>(state: ClusterState, type: RecordType<Value>, key: string): Value | undefined {
  return tryDecode(
    type,
    findBuiltInStore(unfilteredState(state), HTTP_INGRESS_STORE)?.entries.get(key)?.value,
  );
}

/** Undefined unless the service has routes and the user may view it. */
export function siteStatusOf(state: ClusterState, id: string): SiteStatus | undefined {
  const isVisible = findBuiltInStore(state, "marathon")?.entries.has(`wanted/${id}`) === true;
  return isVisible ? read(state, INGRESS_RECORDS.site, `site/${id}`) : undefined;
}

export function proxyMessages(state: ClusterState): readonly string[] {
  return read(state, INGRESS_RECORDS.proxies, "proxies") ?? [];
}

export function routeCauses(state: ClusterState, id: string): readonly Cause[] {
  const site = siteStatusOf(state, id);
  const proxies = site !== undefined || id === HTTP_INGRESS_ID ? proxyMessages(state) : [];
  return [
    ...(site?.problems ?? []).map(({ subject: kind, message }) => ({ kind, message })),
    ...proxies.map((message) => ({ kind: "proxy" as const, message })),
  ];
}

/** The statuses of the services that have routes, as far as the user may view them. */
export function siteStatuses(state: ClusterState) {
  const keys = findBuiltInStore(unfilteredState(state), HTTP_INGRESS_STORE)?.entries.keys() ?? [];
  return [...keys].flatMap((key) => {
    const id = key.slice("site/".length);
    const status = key.startsWith("site/") ? siteStatusOf(state, id) : undefined;
    return status === undefined ? [] : { id, ...status };
  });
}

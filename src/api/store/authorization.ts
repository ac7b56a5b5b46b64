// Authorizes a request to a key-value store.

import { isMember } from "../../access/workloads.ts";
import type { Principal } from "../../contract/auth/permissions.ts";
import type { AccessSpec } from "../../contract/calls/call-spec.ts";
import { workloadsOf } from "../../kernel/built-in/frameworks.ts";
import { builtInPrincipalOf, identifyStore } from "../../state/built-in/principal.ts";
import { findStore, type StoreName } from "../../state/stores.ts";
import { requestsFor } from "../auth/gate.ts";
import type { ApiContext } from "../context.ts";
import { forbidden, type Reply } from "../http/reply.ts";

/** @param requested a store without an owner stands in for it if it does not exist */
export function authorizeStore(
  { gate, master }: ApiContext,
  principal: Principal | null,
  spec: AccessSpec,
  requested: StoreName,
): Reply | null {
  const state = master.state();
  const object = { principal: requested.owner, ...workloadsOf(identifyStore(state, requested)) };
  const denial = gate.authorize(principal, requestsFor(spec, object));
  if (denial !== null) return denial;
  const { name } = requested;
  const isOwnerless = findStore(state.stores, requested)?.owner === "";
  // A store with the name of a built-in one could be mistaken for it.
  const isReserved = isMember(principal)
    ? isOwnerless || workloadsOf({ name }).workloads !== undefined
    : isOwnerless && identifyStore(state, requested).isNamesake === true && builtInPrincipalOf(state) !== "";
  return isReserved ? forbidden(`The store name '${name}' is reserved; choose another name`) : null;
}

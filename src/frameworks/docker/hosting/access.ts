// Authorizes the requests of the Engine API with the masters, as the user for whom the client certificate stands.

import { unavailableWithUnixUsers } from "../../../contract/auth/namespaces.ts";
import type { Clock } from "../../../kernel/ports.ts";
import type { Gate } from "../../shared/auth/gate.ts";
import type { Rights } from "../../shared/auth/rights.ts";
import type { NamespaceCache } from "../../shared/caches/namespace-cache.ts";
import { accessPathOf, type Caller } from "../http/caller.ts";
import { EngineError } from "../http/errors.ts";
import type { Route } from "../http/route.ts";
import type { Grant } from "./authority.ts";

export interface Client {
  /** Null on the Unix socket, whose file mode is its access control. */
  readonly grant: Grant | null;
  readonly address: string | null;
}

export interface AccessOptions {
  readonly gate: Pick<Gate, "admitCredential">;
  readonly namespaces: Pick<NamespaceCache, "current" | "refresh">;
  readonly clock: Clock;
}

const RENEW = "Log in again if necessary, then run `tepui docker context`";

/** Rejects with 403, or with 503 if the masters are unavailable. Docker's CLI would take a 401 for a registry's. */
export async function authorize(
  options: AccessOptions,
  { grant, address }: Client,
  access: Route["access"],
): Promise<Caller> {
  if (grant === null) return { namespace: "", principal: null, rights: null, isRedacted: false, address };
  const { namespace } = grant;
  if (options.clock.wallMs() > grant.expiresAt)
    throw new EngineError(403, `The client certificate has expired. ${RENEW}`);
  const rights = await rightsOf(options, grant, access);
  const path = accessPathOf(namespace);
  const denial = access === "change" ? rights.checkChange(path) : rights.checkView(path);
  if (denial !== undefined) throw new EngineError(403, denial.body.message);
  if (rights.isBoundIn(path))
    throw new EngineError(
      403,
      unavailableWithUnixUsers(namespace, "Docker's API. Use tepui run, tepui job or tepui service"),
    );
  if (namespace !== "") await assertNamespaceExists(options, namespace);
  return { namespace, principal: rights.principal, rights, isRedacted: rights.isRedacted(path), address };
}

async function rightsOf(
  { gate }: AccessOptions,
  { credential }: Grant,
  access: Route["access"],
): Promise<Rights> {
  const admission = await gate.admitCredential(credential, access, true);
  if (admission.kind === "admitted") return admission.rights;
  const { status, content } = admission.reply;
  const { message } = (content?.kind === "json" ? content.value : {}) as { readonly message?: string };
  if (status !== 401) throw new EngineError(status, message ?? "Permission denied");
  throw new EngineError(403, `The credential behind this client certificate is no longer valid. ${RENEW}`);
}

/** Without its namespace's policy, a container would run unconfined. */
async function assertNamespaceExists({ namespaces }: AccessOptions, name: string): Promise<void> {
  if (!namespaces.current.policies.has(name)) await namespaces.refresh();
  if (!namespaces.current.policies.has(name))
    throw new EngineError(403, `Namespace '${name}' does not exist`);
}

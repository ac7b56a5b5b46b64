// Handlers that ask the HTTP ingress for new certificates, or for a new key of its ACME account. `/v2/ingress/sites` shows
// the progress.
import { errorReply, json, message, notFound, type Reply } from "../../../shared/api/reply.ts";
import { type ApiRequest, queryFlag } from "../../../shared/api/request.ts";
import { absolutePath } from "../../../shared/definitions/paths.ts";
import { requestWrites } from "../../ingress/acme/revocation.ts";
import { createKey } from "../../ingress/http/acme.ts";
import type { Decision } from "../../ingress/http/controller.ts";
import { NEXT_KEY } from "../../ingress/http/records.ts";
import type { Snapshot } from "../../ingress/http/snapshot.ts";
import type { ApiContext } from "../context.ts";
import type { IngressResponses } from "./ingress.ts";

const NO_ACME = "The HTTP ingress does not use ACME; an admin can run tepui ingress --http --acme EMAIL";

async function request({ ingress }: ApiContext, decide: (snapshot: Snapshot) => Decision<Reply>) {
  const withAcme = (snapshot: Snapshot) =>
    snapshot.ingress?.settings.acme ? decide(snapshot) : { value: message(409, NO_ACME) };
  return (await ingress?.request(withAcme)) ?? message(503, "The routes are not loaded yet");
}

export async function renewCertificates(context: ApiContext, apiRequest: ApiRequest): Promise<Reply> {
  const { rights } = context;
  const id = absolutePath(`/${apiRequest.params.id}`);
  const denial = rights?.checkChange(id);
  if (denial !== undefined) return errorReply(denial);
  const named = apiRequest.query.getAll("host");
  const isLeaked = queryFlag(apiRequest, "revoke");
  return await request(context, ({ sites, ingress, sources }) => {
    const site = sites.find((each) => each.id === id);
    if (site === undefined) return { value: notFound(`Service '${id}' does not exist, or has no hosts`) };
    const usersOf = (host: string) => ingress?.plan.hosts.get(host)?.orderedFor ?? [];
    const ordered = site.hosts.filter((host) => usersOf(host).some((each) => each.id === id));
    const hosts = named.length === 0 ? ordered : [...new Set(named)];
    const other = hosts.length === 0 ? "any host" : hosts.find((host) => !ordered.includes(host));
    if (other !== undefined)
      return { value: message(409, `Service '${id}' has no certificate from ACME for ${other}`) };
    const shared = hosts.find((host) => usersOf(host).some((each) => rights?.checkChange(each.id)));
    if (shared !== undefined)
      return {
        value: message(403, `Permission denied: a service that you may not change also has ${shared}`),
      };
    const renewal = { namespace: site.namespace, directory: ingress?.settings.acmeDirectory ?? "", isLeaked };
    const writes = hosts.flatMap((host) => [...requestWrites({ ...renewal, host }, sources.records)]);
    return { writes, value: json<IngressResponses["POST /v2/ingress/sites/{id+}/renew"]>({ hosts }, 202) };
  });
}

/** A key that is waiting for its change is kept, because the server may have it already. */
export function replaceAccountKey(context: ApiContext): Promise<Reply> {
  return request(context, ({ sources: { records } }) => ({
    writes: [["account", NEXT_KEY, records.all("account").get(NEXT_KEY) ?? createKey()]],
    value: json({}, 202),
  }));
}

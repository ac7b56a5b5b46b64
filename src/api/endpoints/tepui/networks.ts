// /tepui/v1/networks and /tepui/v1/virtual-addresses: the status of the cluster network, named networks and virtual
// addresses. Changes are authorized by the object's namespace or owner.

import type { AclObject } from "../../../access/actions.ts";
import {
  CLUSTER_NETWORK,
  DNS_DOMAIN_DEFAULT,
  dnsNameOf,
  SERVICE_SUBDOMAIN,
} from "../../../contract/cluster-network.ts";
import type {
  AgentNetworkInfo,
  NetworkListing,
  VirtualAddressInfo,
} from "../../../contract/network-listing.ts";
import { agentNames } from "../../../kernel/agents/name.ts";
import { namespaceOwner, namespacesOfOwner, prefixOf } from "../../../kernel/namespaced-names.ts";
import { builtInPrincipals } from "../../../state/built-in/principal.ts";
import type { Agent } from "../../../state/model.ts";
import { encryptionOf } from "../../../state/network/encryption.ts";
import { type NamedNetwork, type NetworkRanges, virtualAddressNames } from "../../../state/network/model.ts";
import {
  activeRanges,
  addressProblem,
  encryptionProblem,
  rangesProblem,
  subnetCount,
  UNSUPPORTED_AGENT,
} from "../../../state/network/subnets.ts";
import { namespaceOfAddress } from "../../../state/network/task-namespace.ts";
import { attachedTasks } from "../../../state/network/usage.ts";
import { type ApiContext, confirmReply, submitCommand } from "../../context.ts";
import { badRequest, type Reply, text, typedJson } from "../../http/reply.ts";
import { ID_CHARACTERS_MAX } from "../../limits.ts";
import { parseDeclaredPorts } from "../../network/declared-ports.ts";
import { withDefaultNamespace } from "../../network/default-namespace.ts";
import { withFrameworkRights } from "../../network/framework-rights.ts";
import { BUILT_IN_NETWORKS } from "../../network/task-request.ts";
import { resolveOwner } from "../../store/request.ts";
import type { Handler, PathRequest } from "../request.ts";

/** Docker's rule for network names, after an optional namespace. */
const NETWORK_NAME = /^(?:[a-z0-9-]{1,63}\/)?[A-Za-z0-9][A-Za-z0-9_.-]{0,127}$/;

export const listNetworks: Handler<"GET /tepui/v1/networks"> = (context, request) => {
  const state = context.master.state();
  const flags = context.advertised().network ?? null;
  const ranges = activeRanges(state.network, flags);
  const isFull = ranges !== null && state.network.agents.size >= subnetCount(ranges.range);
  const warnings = [rangesProblem(state.network, flags), isFull ? exhausted(ranges) : null];
  const { stage, target } = encryptionOf(state);
  const listing: NetworkListing = {
    range: ranges?.range ?? null,
    virtualRange: ranges?.virtualRange ?? null,
    warnings: warnings.filter((warning) => warning !== null),
    networks: [...state.network.networks.values()].filter((network) => !isNetworkHidden(request, network)),
    agents: [...state.agents.values()].map((agent) => agentInfo(context, agent, ranges)),
    servicesOwners: builtInPrincipals(state),
    ...(stage === "on" && target === "on" && { isEncrypted: true }),
  };
  return confirmReply(context, typedJson(listing), request.target);
};

function exhausted({ range }: NetworkRanges): string {
  return `all ${subnetCount(range)} subnets of ${range} are assigned: mark lost agents as gone, or enlarge --cluster-network`;
}

function agentInfo(context: ApiContext, agent: Agent, ranges: NetworkRanges | null): AgentNetworkInfo {
  const record = context.master.state().network.agents.get(agent.id);
  const problem = record === undefined ? whyNoSubnet(context, agent, ranges) : record.problem;
  return { id: agent.id, ...agentNames(agent.spec), subnet: record?.subnet ?? null, problem };
}

function whyNoSubnet(
  { master, agentLinks }: ApiContext,
  { id, connection }: Agent,
  ranges: NetworkRanges | null,
): string {
  const state = master.state();
  const status = agentLinks.all.get(id)?.status;
  if (ranges === null) return "the masters have turned the cluster network off";
  if (connection.kind !== "connected") return "the agent is not connected";
  if (status === undefined) return UNSUPPORTED_AGENT;
  const isFull = state.network.agents.size >= subnetCount(ranges.range);
  return (
    status.problem ??
    addressProblem(state, id, status.address) ??
    encryptionProblem(encryptionOf(state), status) ??
    (isFull ? exhausted(ranges) : "the agent is waiting for a subnet")
  );
}

export const createNetwork: Handler<"POST /tepui/v1/networks"> = async (context, request) => {
  const body = request.parse();
  if (!body.ok) return body.error;
  const name = withDefaultNamespace(request.principal, body.value.name);
  if (!NETWORK_NAME.test(name))
    return badRequest(
      '"name" must have 1 to 128 letters, digits, dots, dashes and underscores, and start with a letter or digit. It may follow NAMESPACE/',
    );
  if (isBuiltIn(name)) return badRequest(`'${name}' is a built-in network`);
  const namespace = prefixOf(name) || undefined;
  const isUnknown = namespace !== undefined && !context.master.state().namespaces.has(namespace);
  if (isUnknown && !isHidden(request, [namespace]))
    return badRequest(`Namespace '${namespace}' does not exist`);
  const owner =
    namespace === undefined ? resolveOwner(request.query, request.principal) : namespaceOwner(namespace);
  if (owner.length > ID_CHARACTERS_MAX) return badRequest(`"owner" exceeds ${ID_CHARACTERS_MAX} characters`);
  return await submitAsOwner(context, request, "create-network", { name, owner }, namespace);
};

export const deleteNetwork: Handler<"DELETE /tepui/v1/networks"> = async (context, request) => {
  const name = withDefaultNamespace(request.principal, request.query.get("name")?.trim() ?? "");
  if (name.split("/").at(-1) === CLUSTER_NETWORK) return badRequest(`'${name}' is a built-in network`);
  const network = context.master.state().network.networks.get(name);
  if (network === undefined || isNetworkHidden(request, network))
    return await notFound(context, request, `Network '${name}' does not exist`);
  return await submitAsOwner(context, request, "delete-network", network, prefixOf(name) || undefined);
};

function isBuiltIn(name: string): boolean {
  const local = name.slice(name.indexOf("/") + 1);
  return local === CLUSTER_NETWORK || BUILT_IN_NETWORKS.has(local);
}

/** Lists the addresses of the owners whose frameworks the client may view. */
export const listVirtualAddresses: Handler<"GET /tepui/v1/virtual-addresses"> = (
  context,
  { principal, target },
) => {
  const state = context.master.state();
  const counts = new Map<string, number>();
  for (const [, network] of attachedTasks(state))
    for (const name of virtualAddressNames(network)) counts.set(name, (counts.get(name) ?? 0) + 1);
  const visible = new Map<string, boolean>();
  const domain = context.advertised().dnsDomain ?? DNS_DOMAIN_DEFAULT;
  const addresses = [...state.network.addresses.values()].flatMap(
    ({ name, address, owner: first, declared }): VirtualAddressInfo[] => {
      const namespace = namespaceOfAddress(state, name);
      const owner = namespace === undefined ? first : namespaceOwner(namespace);
      const object = aclObject(namespace, owner);
      visible.set(
        owner,
        visible.get(owner) ??
          context.gate.canView(withFrameworkRights(context.gate, principal, namespace), {
            permission: "view_frameworks",
            object,
          }),
      );
      return visible.get(owner)
        ? [
            {
              name,
              dnsName: dnsNameOf(name, domain),
              address,
              owner,
              tasks: counts.get(name) ?? 0,
              ...(declared === undefined ? {} : { ports: declared }),
            },
          ]
        : [];
    },
  );
  return confirmReply(context, typedJson({ addresses }), target);
};

/** The name's last label selects the namespace, as for services. */
export const declareBackends: Handler<"POST /tepui/v1/virtual-addresses"> = async (context, request) => {
  const body = request.parse();
  if (!body.ok) return body.error;
  const ports = parseDeclaredPorts(body.value.ports);
  if (typeof ports === "string") return badRequest(ports);
  const name = `${body.value.name}.${SERVICE_SUBDOMAIN}`;
  const owner = request.principal?.name ?? "";
  const namespace = namespaceOfAddress(context.master.state(), name);
  const object = aclObject(namespace, owner);
  const denial = context.gate.authorize(withFrameworkRights(context.gate, request.principal, namespace), [
    { permission: "manage_networks", object },
  ]);
  if (denial !== null) return denial;
  return await submitCommand(context, { kind: "declare-backends", name, owner, ports }, request.target);
};

export const releaseVirtualAddress: Handler<"DELETE /tepui/v1/virtual-addresses"> = async (
  context,
  request,
) => {
  const given = (request.query.get("name") ?? "").trim().toLowerCase().replace(/\.$/, "");
  const state = context.master.state();
  const { addresses, namesByAddress } = state.network;
  const suffix = `.${context.advertised().dnsDomain ?? DNS_DOMAIN_DEFAULT}`;
  const record =
    addresses.get(withDefaultNamespace(request.principal, given)) ??
    addresses.get(namesByAddress.get(given) ?? given) ??
    addresses.get(given.endsWith(suffix) ? given.slice(0, -suffix.length) : `${given}.${SERVICE_SUBDOMAIN}`);
  const namespace = record && namespaceOfAddress(state, record.name);
  if (record === undefined || isHidden(request, [namespace]))
    return await notFound(context, request, `Virtual address '${given}' does not exist`);
  return await submitAsOwner(context, request, "release-virtual-address", record, namespace);
};

async function submitAsOwner(
  context: ApiContext,
  request: PathRequest,
  kind: "create-network" | "delete-network" | "release-virtual-address",
  { name, owner }: { readonly name: string; readonly owner: string },
  namespace: string | undefined,
): Promise<Reply> {
  const object = aclObject(namespace, owner);
  const principal = withFrameworkRights(context.gate, request.principal, namespace);
  const denial = context.gate.authorize(principal, [{ permission: "manage_networks", object }]);
  if (denial !== null) return denial;
  return await submitCommand(context, { kind, name, owner }, request.target);
}

function aclObject(namespace: string | undefined, owner: string): AclObject {
  return namespace === undefined ? { principal: owner } : { principal: namespaceOwner(namespace), namespace };
}

/** Whether the client is confined to other namespaces than these. */
function isHidden({ principal }: PathRequest, namespaces: readonly (string | undefined)[]): boolean {
  return (
    principal?.role === "member" &&
    principal.memberships?.some(({ namespace }) => namespaces.includes(namespace)) !== true
  );
}

function isNetworkHidden(request: PathRequest, { owner }: NamedNetwork): boolean {
  return owner !== "" && isHidden(request, namespacesOfOwner(owner));
}

function notFound(context: ApiContext, { target }: PathRequest, message: string): Promise<Reply> {
  return confirmReply(context, text(404, message), target);
}

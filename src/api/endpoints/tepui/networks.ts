// /tepui/v1/networks and /tepui/v1/virtual-addresses: the status of the cluster network, named networks and virtual
// addresses. Changes are authorized by the object's owner.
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
import { NETWORK_SINCE } from "../../../state/format.ts";
import type { Agent } from "../../../state/model.ts";
import { type NetworkRanges, virtualAddressNames } from "../../../state/network/model.ts";
import {
  activeRanges,
  addressProblem,
  rangesProblem,
  subnetCount,
  UNSUPPORTED_AGENT,
} from "../../../state/network/subnets.ts";
import { attachedTasks } from "../../../state/network/usage.ts";
import { type ApiContext, confirmReply, replyToOutcome } from "../../context.ts";
import { badRequest, empty, legacyJson, type Reply, text } from "../../http/reply.ts";
import { ID_CHARACTERS_MAX } from "../../limits.ts";
import { BUILT_IN_NETWORKS } from "../../network/task-request.ts";
import { resolveOwner } from "../../store/request.ts";
import { isString, parseJsonFields } from "../json-body.ts";
import type { PathRequest } from "../request.ts";
import { servicesOwnersOf } from "./volumes.ts";

/** Docker's rule for network names. */
const NETWORK_NAME = /^[A-Za-z0-9][A-Za-z0-9_.-]{0,127}$/;

export function listNetworks(context: ApiContext, { target }: PathRequest): Promise<Reply> {
  const state = context.master.state();
  const flags = context.advertised().network ?? null;
  const ranges = activeRanges(state.network, flags);
  const isFull = ranges !== null && state.network.agents.size >= subnetCount(ranges.range);
  const warnings = [rangesProblem(state.network, flags), isFull ? exhausted(ranges) : null];
  const listing: NetworkListing = {
    range: ranges?.range ?? null,
    virtualRange: ranges?.virtualRange ?? null,
    warnings: warnings.filter((warning) => warning !== null),
    networks: [...state.network.networks.values()],
    agents: [...state.agents.values()].map((agent) => agentInfo(context, agent, ranges)),
    servicesOwners: servicesOwnersOf(state),
  };
  return confirmReply(context, legacyJson(JSON.stringify(listing), null), target);
}

function exhausted({ range }: NetworkRanges): string {
  return `all ${subnetCount(range)} subnets of ${range} are assigned: mark lost agents as gone, or enlarge --cluster-network`;
}

function agentInfo(context: ApiContext, agent: Agent, ranges: NetworkRanges | null): AgentNetworkInfo {
  const record = context.master.state().network.agents.get(agent.id);
  const problem = record === undefined ? whyNoSubnet(context, agent, ranges) : record.problem;
  return { id: agent.id, hostname: agent.spec.hostname, subnet: record?.subnet ?? null, problem };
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
  if (state.format < NETWORK_SINCE) return "the cluster has a master of an older version";
  const isFull = state.network.agents.size >= subnetCount(ranges.range);
  return (
    status.problem ??
    addressProblem(state, id, status.address) ??
    (isFull ? exhausted(ranges) : "the agent is waiting for a subnet")
  );
}

export async function createNetwork(context: ApiContext, request: PathRequest): Promise<Reply> {
  const { name: given } = parseJsonFields(request.body);
  const name = isString(given) ? given.trim() : "";
  if (!NETWORK_NAME.test(name))
    return badRequest(
      '"name" must have 1 to 128 letters, digits, dots, dashes and underscores, and start with a letter or digit',
    );
  if (name === CLUSTER_NETWORK || BUILT_IN_NETWORKS.has(name))
    return badRequest(`'${name}' is a built-in network`);
  const owner = resolveOwner(request.query, request.principal);
  if (owner.length > ID_CHARACTERS_MAX) return badRequest(`"owner" exceeds ${ID_CHARACTERS_MAX} characters`);
  const denial = authorize(context, request, owner);
  if (denial !== null) return denial;
  const outcome = await context.master.submit({ kind: "create-network", name, owner });
  return await replyToOutcome(context, outcome, empty(200), request.target);
}

export async function deleteNetwork(context: ApiContext, request: PathRequest): Promise<Reply> {
  const name = request.query.get("name")?.trim() ?? "";
  if (name === CLUSTER_NETWORK) return badRequest(`'${name}' is a built-in network`);
  const network = context.master.state().network.networks.get(name);
  if (network === undefined) return await notFound(context, request, `Network '${name}' does not exist`);
  return await submitAsOwner(context, request, "delete-network", network);
}

/** Lists the addresses of the owners whose frameworks the client may view. */
export function listVirtualAddresses(
  context: ApiContext,
  { principal, target }: PathRequest,
): Promise<Reply> {
  const state = context.master.state();
  const counts = new Map<string, number>();
  for (const [, network] of attachedTasks(state))
    for (const name of virtualAddressNames(network)) counts.set(name, (counts.get(name) ?? 0) + 1);
  const records = [...state.network.addresses.values()];
  const canView = (owner: string) =>
    context.gate.canView(principal, { permission: "view_frameworks", object: { principal: owner } });
  const visible = new Set([...new Set(records.map(({ owner }) => owner))].filter(canView));
  const domain = context.advertised().dnsDomain ?? DNS_DOMAIN_DEFAULT;
  const addresses = records
    .filter(({ owner }) => visible.has(owner))
    .map(
      ({ name, address, owner }): VirtualAddressInfo => ({
        ...{ name, dnsName: dnsNameOf(name, domain), address, owner },
        tasks: counts.get(name) ?? 0,
      }),
    );
  return confirmReply(context, legacyJson(JSON.stringify({ addresses }), null), target);
}

/** Accepts the name, the DNS name, the service name or the address. */
export async function releaseVirtualAddress(context: ApiContext, request: PathRequest): Promise<Reply> {
  const given = (request.query.get("name") ?? "").trim().toLowerCase().replace(/\.$/, "");
  const { addresses, namesByAddress } = context.master.state().network;
  const suffix = `.${context.advertised().dnsDomain ?? DNS_DOMAIN_DEFAULT}`;
  const record =
    addresses.get(namesByAddress.get(given) ?? given) ??
    addresses.get(given.endsWith(suffix) ? given.slice(0, -suffix.length) : `${given}.${SERVICE_SUBDOMAIN}`);
  if (record === undefined)
    return await notFound(context, request, `Virtual address '${given}' does not exist`);
  return await submitAsOwner(context, request, "release-virtual-address", record);
}

async function submitAsOwner(
  context: ApiContext,
  request: PathRequest,
  kind: "delete-network" | "release-virtual-address",
  { name, owner }: { readonly name: string; readonly owner: string },
): Promise<Reply> {
  const denial = authorize(context, request, owner);
  if (denial !== null) return denial;
  const outcome = await context.master.submit({ kind, name, owner });
  return await replyToOutcome(context, outcome, empty(200), request.target);
}

function authorize({ gate }: ApiContext, { principal }: PathRequest, owner: string): Reply | null {
  return gate.authorize(principal, [{ permission: "manage_networks", object: { principal: owner } }]);
}

function notFound(context: ApiContext, { target }: PathRequest, message: string): Promise<Reply> {
  return confirmReply(context, text(404, message), target);
}

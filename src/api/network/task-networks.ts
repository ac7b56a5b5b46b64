// PUT /tepui/v1/task-networks: replaces the networks and aliases of a running task, and waits for the agents.
import { isDnsName, isLink, isStaticAddress } from "../../contract/cluster-network.ts";
import { asId, type FrameworkId, type TaskId } from "../../kernel/ids.ts";
import { isMessageObject } from "../../kernel/is-object.ts";
import { findTask } from "../../state/lookups.ts";
import type { Membership } from "../../state/network/model.ts";
import { findAnyFramework, frameworkAclObject } from "../../state/visibility/acl-objects.ts";
import { type ApiContext, replyToOutcome } from "../context.ts";
import { isString, parseJsonFields } from "../endpoints/json-body.ts";
import type { PathRequest } from "../endpoints/request.ts";
import { badRequest, empty, type Reply } from "../http/reply.ts";
import { ID_CHARACTERS_MAX } from "../limits.ts";
import { BUILT_IN_NETWORKS } from "./task-request.ts";

const EXPECTED =
  'Expecting a body such as {"frameworkId": "…", "taskId": "…", "networks": [{"name": "backend", "aliases": ["db"]}]}, with distinct networks other than host, none and bridge, DNS names as aliases, and an optional address such as 172.20.0.5/24';

export async function setTaskNetworks(context: ApiContext, request: PathRequest): Promise<Reply> {
  const fields = parseJsonFields(request.body);
  const networks = parseMemberships(fields.networks);
  if (!isId(fields.frameworkId) || !isId(fields.taskId) || networks === null) return badRequest(EXPECTED);
  const [frameworkId, taskId] = [asId<FrameworkId>(fields.frameworkId), asId<TaskId>(fields.taskId)];
  const state = context.master.state();
  const framework = findAnyFramework(state, frameworkId);
  const object = framework === undefined ? {} : frameworkAclObject(framework);
  const denial = context.gate.authorize(request.principal, [{ permission: "manage_networks", object }]);
  if (denial !== null) return denial;
  const agentId = findTask(state, frameworkId, taskId)?.agentId;
  const isAgentReady = agentId !== undefined && context.agentLinks.all.get(agentId)?.barriers !== undefined;
  const command = { kind: "change-task-networks", frameworkId, taskId, networks, isAgentReady } as const;
  const outcome = await context.master.submit(command);
  if (outcome.kind === "done") await context.agentLinks.whenApplied();
  return await replyToOutcome(context, outcome, empty(200), request.target);
}

function isId(value: unknown): value is string {
  return isString(value) && value.length <= ID_CHARACTERS_MAX;
}

function parseMemberships(value: unknown): readonly Membership[] | null {
  if (!Array.isArray(value)) return null;
  const networks = value.flatMap((each) => parseMembership(each) ?? []);
  return new Set(networks.map(({ name }) => name)).size === value.length ? networks : null;
}

function parseMembership(value: unknown): Membership | null {
  if (!isMessageObject(value) || !isId(value.name) || BUILT_IN_NETWORKS.has(value.name.trim())) return null;
  const [aliases, links] = [
    parseNames(value.aliases ?? [], isDnsName),
    parseNames(value.links ?? [], isLink),
  ];
  const { isInternal = false, address } = value;
  if (address !== undefined && !(isString(address) && isStaticAddress(address.trim()))) return null;
  if (aliases === null || links === null || typeof isInternal !== "boolean") return null;
  return {
    name: value.name.trim(),
    aliases,
    ...(links.length > 0 ? { links } : {}),
    ...(isInternal ? { isInternal } : {}),
    ...(isString(address) ? { address: address.trim() } : {}),
  };
}

function parseNames(value: unknown, isValid: (name: string) => boolean): readonly string[] | null {
  if (!Array.isArray(value) || !value.every(isString)) return null;
  const names = [...new Set(value.map((name) => name.trim().toLowerCase()))];
  return names.every(isValid) ? names : null;
}

// /tepui/v1/ceph: the pool that holds Ceph volumes. No response has the key.

import type { AgentVerdict } from "../../contract/admission/frames.ts";
import { type CephInfo, volumePath } from "../../contract/named-volumes.ts";
import { agentName, agentNames } from "../../kernel/agents/name.ts";
import { CEPH_NOT_CONFIGURED, type CephAccess } from "../../kernel/volumes/rbd.ts";
import { isConnected } from "../../state/lookups.ts";
import type { Agent, ClusterState } from "../../state/model.ts";
import { isFree } from "../../state/named-volumes/model.ts";
import { allImages, cephHealthOf, lackingSupport } from "../../state/named-volumes/rbd/model.ts";
import { namespacesWithoutCephLimit } from "../../state/named-volumes/rbd/namespace-limit.ts";
import type { CephConfig, NamedVolume } from "../../state/named-volumes/types.ts";
import { type ApiContext, confirmReply, replyToOutcome } from "../context.ts";
import type { Handler, PathRequest } from "../endpoints/request.ts";
import { badRequest, forbidden, type Reply, text, typedJson } from "../http/reply.ts";
import { CEPH_SECRET_LOCATION, openCephAccess, parseCephAccess } from "./access.ts";
import { cephAgents, inCluster, NO_CEPH_AGENT, runCephTask } from "./agent-tasks.ts";
import {
  CEPH_AGENTS_CHECKED_MAX,
  CEPH_AGENTS_TRIED_MAX,
  CEPH_CHECK_MS_MAX,
  CEPH_TRIAL_MS_MAX,
} from "./limits.ts";
import { withNamespaceLimit } from "./namespace-limit.ts";
import { findOrphans } from "./orphans.ts";

export const getCeph: Handler<"GET /tepui/v1/ceph"> = async (context, { principal, query, target }) => {
  if (principal?.role === "member")
    return forbidden("A member of a namespace may not view the configuration of Ceph");
  const state = context.master.state();
  const config = state.ceph?.config ?? null;
  const access = config && query.get("check") === "true" && openCephAccess(config, context.secrets);
  if (typeof access === "string") return text(409, access);
  const [checked, orphans] = await Promise.all([
    config && access && checkAgents(context, config, access),
    config && query.get("orphans") === "true" && findOrphans(context, principal, config),
  ]);
  const mayView = (name: string) =>
    context.gate.canView(principal, { permission: "view_services", object: { path: volumePath(name) } });
  const outdatedMounts = namesOf(state, ({ rbd }) => rbd?.isOutdated === true).filter(mayView);
  const reply = infoReply(state, { outdatedMounts, ...checked, ...(orphans && { orphans }) });
  return await confirmReply(context, reply, target);
};

async function checkAgents(
  context: ApiContext,
  config: CephConfig,
  access: CephAccess,
): Promise<Partial<CephInfo>> {
  const checks = [...context.master.state().agents.values()]
    .filter(isConnected)
    .slice(0, CEPH_AGENTS_CHECKED_MAX)
    .map(async (agent) => ({
      ...inCluster(config.fsid, agent, await check(context, agent, access, config.pool)),
      agent,
    }));
  const results = await Promise.all(checks);
  const space = results.find((each) => each.space !== undefined)?.space;
  const agents = results.map(({ agent, status, reason }) => ({
    agentId: agent.id,
    ...agentNames(agent.spec),
    error: status === "passed" ? null : reason,
  }));
  return { agents, ...(space && { space }) };
}

function namesOf(
  { namedVolumes }: ClusterState,
  matches: (volume: NamedVolume) => boolean,
): readonly string[] {
  return [...namedVolumes.values()].filter(matches).map(({ name }) => name);
}

/** Saves nothing unless an agent can use the pool. */
export const setCeph: Handler<"PUT /tepui/v1/ceph"> = async (context, request) => {
  const body = request.parse();
  if (!body.ok) return body.error;
  const { secrets, master } = context;
  const before = master.state().ceph?.config ?? null;
  const limit = body.value.namespaceLimit;
  if (Object.keys(body.value).join() === "namespaceLimit")
    return before
      ? await configure(context, request, withNamespaceLimit(master.state(), before, limit))
      : text(409, CEPH_NOT_CONFIGURED);
  const parsed = parseCephAccess({ isEncrypted: before?.isEncrypted === true, ...body.value });
  if (!parsed.ok) return badRequest(parsed.error);
  if (secrets === null) return text(409, "The leader has no --store-key to encrypt the Ceph key with");
  const { pool, ...access } = parsed.value;
  const agents = cephAgents(master.state()).slice(0, CEPH_AGENTS_TRIED_MAX);
  const verdicts = await Promise.all(
    agents.map((agent) => runCephTask(context, agent, { do: "check", pool, access }, CEPH_TRIAL_MS_MAX)),
  );
  const fsid = verdicts.find(({ status }) => status === "passed")?.fsid;
  if (fsid === undefined)
    return text(409, `The configuration was not saved. ${verdicts[0]?.reason || NO_CEPH_AGENT}`);
  const isChanged = JSON.stringify(access) !== JSON.stringify(openCephAccess(before, secrets));
  // After a change, every mount in use counts as outdated, because the agents report that only later.
  const outdatedMounts = namesOf(master.state(), (each) =>
    isChanged ? each.rbd?.holder != null && !isFree(master.state(), each) : each.rbd?.isOutdated === true,
  );
  const { key, ...settings } = access;
  const sealed = secrets.seal(key, CEPH_SECRET_LOCATION);
  const config = withNamespaceLimit(master.state(), { ...settings, pool, fsid, sealed }, limit);
  return await configure(context, request, config, { outdatedMounts });
};

export const removeCeph: Handler<"DELETE /tepui/v1/ceph"> = (context, request) =>
  configure(context, request, null);

async function check(
  context: ApiContext,
  agent: Agent,
  access: CephAccess,
  pool: string,
): Promise<AgentVerdict> {
  const lacking = lackingSupport(agent);
  if (lacking !== undefined)
    return { status: "refused", reason: `Agent ${agentName(agent.spec)} ${lacking}` };
  return await runCephTask(context, agent, { do: "check", pool, access }, CEPH_CHECK_MS_MAX);
}

async function configure(
  context: ApiContext,
  { target }: PathRequest,
  config: CephConfig | string | null,
  findings?: Partial<CephInfo>,
): Promise<Reply<CephInfo>> {
  if (typeof config === "string") return badRequest(config);
  const outcome = await context.master.submit({ kind: "configure-ceph", config });
  return await replyToOutcome(context, outcome, infoReply(context.master.state(), findings), target);
}

function infoReply(state: ClusterState, findings?: Partial<CephInfo>): Reply<CephInfo> {
  const { config = null, discarded = [] } = state.ceph ?? {};
  return typedJson({
    config: config && {
      monitors: config.monitors,
      pool: config.pool,
      user: config.user,
      fsid: config.fsid,
      ...(config.isEncrypted && { isEncrypted: true }),
    },
    ...(config && { space: cephHealthOf(state).space }),
    volumes: allImages(state).length,
    pendingDeletions: discarded.map(({ image, problem }) => ({ image, ...(problem && { problem }) })),
    namespaceMb: config?.namespaceMb ?? null,
    unlimitedNamespaces: namespacesWithoutCephLimit(state).length,
    ...findings,
  });
}

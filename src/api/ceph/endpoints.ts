// /tepui/v1/ceph: the pool that holds Ceph volumes. No response has the key.

import type { AgentVerdict } from "../../contract/admission/frames.ts";
import type { CephInfo } from "../../contract/named-volumes.ts";
import { CEPH_NOT_CONFIGURED, type CephAccess } from "../../kernel/volumes/rbd.ts";
import { NOT_FINALIZED } from "../../state/decide/format.ts";
import { isConnected } from "../../state/lookups.ts";
import type { Agent, ClusterState } from "../../state/model.ts";
import { cannotAttachText } from "../../state/named-volumes/rbd/decide.ts";
import { allImages, RBD_SINCE } from "../../state/named-volumes/rbd/model.ts";
import { namespacesWithoutCephLimit } from "../../state/named-volumes/rbd/namespace-limit.ts";
import type { CephConfig } from "../../state/named-volumes/types.ts";
import type { BaseContext } from "../base-context.ts";
import { type ApiContext, confirmReply, replyToOutcome } from "../context.ts";
import { parseJsonFields } from "../endpoints/json-body.ts";
import type { PathRequest } from "../endpoints/request.ts";
import { badRequest, forbidden, legacyJson, type Reply, text } from "../http/reply.ts";
import { CEPH_SECRET_LOCATION, openCephAccess, parseCephAccess } from "./access.ts";
import { cephAgents, NO_CEPH_AGENT, runCephTask } from "./agent-tasks.ts";
import {
  CEPH_AGENTS_CHECKED_MAX,
  CEPH_AGENTS_TRIED_MAX,
  CEPH_CHECK_MS_MAX,
  CEPH_TRIAL_MS_MAX,
} from "./limits.ts";
import { withNamespaceLimit } from "./namespace-limit.ts";
import { findOrphans } from "./orphans.ts";

type Context = BaseContext & Pick<ApiContext, "secrets">;

export async function getCeph(
  context: ApiContext,
  { principal, query, target }: PathRequest,
): Promise<Reply> {
  if (principal?.role === "member")
    return forbidden("A member of a namespace may not view the configuration of Ceph");
  const state = context.master.state();
  const config = state.ceph?.config ?? null;
  const access = config && query.get("check") === "true" && openCephAccess(config, context.secrets);
  if (typeof access === "string") return text(409, access);
  const [agents, orphans] = await Promise.all([
    config && access && checkAgents(context, config, access),
    config && query.get("orphans") === "true" && findOrphans(context, principal, config),
  ]);
  const reply = infoReply(state, { ...(agents && { agents }), ...(orphans && { orphans }) });
  return await confirmReply(context, reply, target);
}

function checkAgents(context: Context, config: CephConfig, access: CephAccess): Promise<CephInfo["agents"]> {
  const checks = [...context.master.state().agents.values()]
    .filter(isConnected)
    .slice(0, CEPH_AGENTS_CHECKED_MAX)
    .map(async (agent) => {
      const { status, reason, fsid } = await check(context, agent, access, config.pool);
      const mismatch =
        fsid === config.fsid ? null : `Agent ${agent.spec.hostname} reaches another Ceph cluster, ${fsid}`;
      return {
        agentId: agent.id,
        hostname: agent.spec.hostname,
        error: status === "passed" ? mismatch : reason,
      };
    });
  return Promise.all(checks);
}

/** Saves nothing unless an agent can use the pool. */
export async function setCeph(context: Context, request: PathRequest): Promise<Reply> {
  if (Object.keys(parseJsonFields(request.body)).join() === "namespaceLimit") {
    const config = context.master.state().ceph?.config;
    return config ? await configure(context, request, config) : text(409, CEPH_NOT_CONFIGURED);
  }
  const { secrets, master } = context;
  const parsed = parseCephAccess(parseJsonFields(request.body));
  if (!parsed.ok) return badRequest(parsed.error);
  if (secrets === null) return text(409, "The leader has no --store-key to encrypt the Ceph key with");
  if (master.state().format < RBD_SINCE) return text(409, NOT_FINALIZED);
  const { pool, monitors, user, key } = parsed.value;
  const agents = cephAgents(master.state()).slice(0, CEPH_AGENTS_TRIED_MAX);
  const verdicts = await Promise.all(
    agents.map((agent) =>
      runCephTask(context, agent, { do: "check", pool, access: { monitors, user, key } }, CEPH_TRIAL_MS_MAX),
    ),
  );
  const fsid = verdicts.find(({ status }) => status === "passed")?.fsid;
  if (fsid === undefined)
    return text(409, `The configuration was not saved. ${verdicts[0]?.reason || NO_CEPH_AGENT}`);
  const sealed = secrets.seal(key, CEPH_SECRET_LOCATION);
  return await configure(context, request, { monitors, user, pool, fsid, sealed });
}

export function removeCeph(context: Context, request: PathRequest): Promise<Reply> {
  return configure(context, request, null);
}

async function check(
  context: Context,
  agent: Agent,
  access: CephAccess,
  pool: string,
): Promise<AgentVerdict> {
  if (!agent.spec.takesRbd) return { status: "refused", reason: cannotAttachText(agent) };
  return await runCephTask(context, agent, { do: "check", pool, access }, CEPH_CHECK_MS_MAX);
}

async function configure(
  context: Context,
  { target, body }: PathRequest,
  settings: CephConfig | null,
): Promise<Reply> {
  const config =
    settings && withNamespaceLimit(context.master.state(), settings, parseJsonFields(body).namespaceLimit);
  if (typeof config === "string") return badRequest(config);
  const outcome = await context.master.submit({ kind: "configure-ceph", config });
  return await replyToOutcome(context, outcome, infoReply(context.master.state()), target);
}

function infoReply(state: ClusterState, findings?: Pick<CephInfo, "agents" | "orphans">): Reply {
  const { config = null, discarded = [] } = state.ceph ?? {};
  const info: CephInfo = {
    config: config && { monitors: config.monitors, pool: config.pool, user: config.user, fsid: config.fsid },
    volumes: allImages(state).length,
    pendingDeletions: discarded.map(({ image, problem }) => ({ image, ...(problem && { problem }) })),
    namespaceMb: config?.namespaceMb ?? null,
    unlimitedNamespaces: namespacesWithoutCephLimit(state).length,
    ...findings,
  };
  return legacyJson(JSON.stringify(info), null);
}

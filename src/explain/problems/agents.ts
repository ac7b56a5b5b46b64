// The problems of agents, of pools, and of the masters' conditions.

import { agentName } from "../../kernel/agents/name.ts";
import { asId } from "../../kernel/ids.ts";
import { formatCount } from "../../kernel/text/format-count.ts";
import { isUnsupportedRelease, OLDEST_PEER_VERSION, releaseName } from "../../kernel/text/versions.ts";
import { diskInDoubt } from "../../state/decide/agents/disk-copies.ts";
import { lostMajority } from "../../state/health/agent-loss.ts";
import { conditionKey } from "../../state/health/conditions.ts";
import { gpuConditions } from "../../state/health/gpus.ts";
import type { RecordedCondition } from "../../state/health/types.ts";
import { imagesOf } from "../../state/images/catalog.ts";
import { REMOVAL_PAUSE_AGENTS_MIN } from "../../state/limits.ts";
import { isConnected } from "../../state/lookups.ts";
import type { Agent, ClusterState } from "../../state/model.ts";
import { successorOf } from "../../state/named-volumes/model.ts";
import { NETWORK_TURNED_OFF } from "../../state/network/model.ts";
import { mayVanish } from "../../state/pools/departures.ts";
import { sizedPools } from "../../state/pools/sizing/machines.ts";
import { AWAITS_AGENTS, isRestoring, RESTORED_IMAGES_OWNER } from "../../state/restore/model.ts";
import { describeCondition, logForwardingProblems, shareProblemOf } from "../cluster/conditions.ts";
import { sizingProblems } from "../health/pool-problems.ts";
import { AGENTS_LOST_LISTED_MS } from "./limits.ts";
import type { Problem } from "./problem.ts";
import { problem } from "./problem.ts";

export function agentProblems(state: ClusterState, wallMs: number): readonly Problem[] {
  return [
    ...lostMajorityProblems(state, wallMs),
    ...[...state.absentAgents.keys()].flatMap((id) => absenceProblem(state, state.agents.get(id)) ?? []),
    ...[...state.conditions.values()].flatMap((each) => conditionProblem(state, each) ?? []),
    ...logForwardingProblems(state).map(({ agentId: id, text, since }) =>
      problem("logs-not-forwarded", text, { id, since }),
    ),
    ...gpuConditions(state).map(({ id, text, since }) =>
      problem("gpus-withdrawn", `Agent ${text}`, { id, since }),
    ),
    ...sizedPools(state)
      .flatMap((pool) => sizingProblems(state, pool, wallMs))
      .map((text) => problem("pool-stalled", text)),
    ...networkProblems(state),
    ...encryptionProblems(state),
    ...restoreProblems(state),
  ];
}

function lostMajorityProblems(state: ClusterState, wallMs: number): readonly Problem[] {
  const loss = lostMajority(state, ({ since }) => Math.abs(wallMs - since) >= AGENTS_LOST_LISTED_MS);
  if (loss === undefined || loss.lost < REMOVAL_PAUSE_AGENTS_MIN || isRestoring(state)) return [];
  const text =
    `${loss.lost} of ${loss.total} agents are disconnected, so the masters may be cut off, and by default they delay replacements. ` +
    "Check that agents can reach the masters' API, or run `tepui agents mark-gone` for those that will not return.";
  return [problem("most-agents-lost", text)];
}

function absenceProblem(state: ClusterState, agent: Agent | undefined): Problem | undefined {
  if (agent === undefined || agent.connection.kind === "connected" || mayVanish(state, agent))
    return undefined;
  const { kind, since } = agent.connection;
  const name = agentName(agent.spec);
  const text =
    successorOf(state, agent) === undefined
      ? `Agent ${name} is ${kind}${affectedTasks(agent)}.${upgradeAdvice(agent)}`
      : `Agent ${name} has lost its work directory and has a new ID${affectedTasks(agent)}. Restore the directory, or run \`tepui agents mark-gone ${agent.id}\``;
  return problem(`agent-${kind}`, text, { id: agent.id, since });
}

function upgradeAdvice({ spec: { version } }: Agent): string {
  return isUnsupportedRelease(version)
    ? ` It last ran ${releaseName(version)}, and the masters need ${OLDEST_PEER_VERSION} or newer: upgrade and restart it.`
    : "";
}

function affectedTasks({ tasks }: Agent): string {
  const count = tasks.values().reduce((sum, ids) => sum + ids.size, 0);
  return count === 0 ? "" : `, which affects ${formatCount(count, "task")}`;
}

function conditionProblem(state: ClusterState, condition: RecordedCondition): Problem | undefined {
  const { subject, id, type, reason, since } = condition;
  const text = describeCondition(state, condition);
  if (subject === "pool") return problem("cannot-join", `${text}: ${reason}`, { since });
  if (type === "store-key-missing") return problem(type, text, { since });
  const agent = subject === "agent" ? state.agents.get(asId(id)) : undefined;
  const fields = { id, since };
  switch (type) {
    case "disk-full":
      return agent && problem(type, text, fields);
    case "disk-low": {
      const isFull = state.conditions.has(conditionKey({ subject, id, type: "disk-full" }));
      return agent && !isFull ? problem(type, text, fields) : undefined;
    }
    case "disk-in-doubt":
      return condition === diskInDoubt(state, asId(id))
        ? problem(type, `${text}: ${reason}`, fields)
        : undefined;
    case "dns-blocked":
      return problem(type, `${text}: another program holds port 53`, fields);
    case "cannot-launch":
      return isConnected(agent)
        ? problem(type, `${text}, and gets no new ones until it recovers: ${reason}`, fields)
        : undefined;
    case "share-unresponsive": {
      const share = shareProblemOf(state, id);
      return share === undefined ? undefined : problem(type, `Agent ${share}`, fields);
    }
    default:
      return undefined;
  }
}

/** Only an agent that has joined the network has a record. */
function networkProblems({ network, agents }: ClusterState): readonly Problem[] {
  return [...network.agents.values()].flatMap(({ id, problem: cause }): readonly Problem[] => {
    const agent = agents.get(id);
    if (cause === null || cause === NETWORK_TURNED_OFF || agent?.connection.kind !== "connected") return [];
    const text = `Agent ${agentName(agent.spec)} cannot use the cluster network: ${cause}`;
    const severity = agent.tasks.size === 0 ? "warning" : "critical";
    return [problem("network-broken", text, { severity, id })];
  });
}

/** A change normally takes seconds. Only the leader knows which agents it waits for. */
function encryptionProblems({ network: { encryption } }: ClusterState): readonly Problem[] {
  if (encryption === undefined || encryption.stage === encryption.target) return [];
  const text = `The cluster network's encryption is being turned ${encryption.target}; tepui network encryption status shows which agents it waits for.`;
  return [problem("network-encryption", text)];
}

function restoreProblems(state: ClusterState): readonly Problem[] {
  if (state.restore === undefined) return [];
  const since = state.restore.at;
  const problems = isRestoring(state)
    ? [problem("restore", `${AWAITS_AGENTS}: nothing launches until then`, { since })]
    : [];
  for (const { id, spec, inventory } of state.agents.values()) {
    if (inventory === undefined || inventory.unadopted.length === 0) continue;
    const text =
      `Agent ${agentName(spec)} has what the restored cluster could not adopt: ${inventory.unadopted.join(", ")}. ` +
      `Upgrade or restart the agent to adopt them, or stop its tasks with \`tepui agents drain ${id}\`.`;
    problems.push(problem("restore", text, { id, since }));
  }
  const images = imagesOf(state, RESTORED_IMAGES_OWNER).length;
  if (images === 0) return problems;
  const text =
    `Images that are newer than the restored backup have no owner (${images}). ` +
    `List them with \`tepui image ls --owner '${RESTORED_IMAGES_OWNER}'\`.`;
  return [...problems, problem("restore", text, { view: "images", since })];
}

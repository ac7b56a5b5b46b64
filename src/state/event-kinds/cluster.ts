// Cluster-wide events: leadership, log format, policy, role weights, quotas and access tokens.
import { expireFilters, formatMillis } from "../../allocator/index.ts";
import type { Keeper } from "../checkpoint/keeper.ts";
import type { EventOf, RoleQuota } from "../events.ts";
import {
  clusterFounded,
  digestRecorded,
  formatRaised,
  leaderElected,
  policyChanged,
} from "../evolve/cluster.ts";
import { quotasUpdated } from "../evolve/quotas.ts";
import { tokenCreated, tokenRevoked } from "../evolve/tokens.ts";
import { weightsUpdated } from "../evolve/weights.ts";
import { keepAgent } from "./agents.ts";
import { type EventKinds, keepNothing } from "./event-kind.ts";
import { keepDisconnected } from "./frameworks.ts";
import { noEffects } from "./receivers.ts";
import { settingsText, timeText } from "./texts.ts";

export const CLUSTER_EVENTS = {
  ClusterFounded: {
    since: 1,
    evolve: clusterFounded,
    keep: keepNothing,
    effects: noEffects,
    text: (e) => `cluster ${e.clusterId}`,
  },
  LeaderElected: {
    since: 1,
    evolve: leaderElected,
    keep: keepLeaderElected,
    effects: noEffects,
    text: (e) =>
      `${e.memberId} leads in term ${e.term}${e.domain === undefined ? "" : `, in region ${e.domain.region}`}`,
    onWallClock: (event, shown) => ({
      ...event,
      frameworkDeadline: shown(event.frameworkDeadline),
      agentDeadline: shown(event.agentDeadline),
    }),
  },
  FormatRaised: {
    since: 4,
    evolve: formatRaised,
    keep: keepNothing,
    effects: noEffects,
    text: (e) => `format ${e.format}`,
  },
  PolicyChanged: {
    since: 3,
    evolve: policyChanged,
    keep: keepPolicyChanged,
    effects: noEffects,
    text: (e) => settingsText(e.changes),
  },
  WeightsUpdated: {
    since: 3,
    evolve: weightsUpdated,
    keep: (keep, { weights }) => {
      keep.weights();
      keep.allocator.policies(weights.map(({ role }) => role));
    },
    effects: noEffects,
    text: (e) => e.weights.map(({ role, weightMillis }) => `${role} ${weightMillis / 1_000}`).join(", "),
    subjects: ({ weights }) => weights.map(({ role }) => role),
  },
  QuotasUpdated: {
    since: 3,
    evolve: quotasUpdated,
    keep: (keep, { quotas }) => keep.allocator.policies(quotas.map(({ role }) => role)),
    effects: noEffects,
    text: (e) => e.quotas.map(quotaText).join(", "),
    subjects: ({ quotas }) => quotas.map(({ role }) => role),
  },
  TokenCreated: {
    since: 5,
    evolve: tokenCreated,
    keep: (keep) => keep.tokens(),
    effects: noEffects,
    text: ({ token: { id, principal, role, onlyAt } }) =>
      `${id} for ${principal}${role === null ? "" : `, role ${role}`}${onlyAt === undefined ? "" : `, at ${onlyAt}`}`,
    onWallClock: (event, shown) => {
      const { expiry } = event.token;
      return { ...event, token: { ...event.token, expiry: expiry === null ? null : shown(expiry) } };
    },
    subjects: ({ token }) => (token.onlyAt === undefined ? [token.id, token.principal] : undefined),
  },
  TokenRevoked: {
    since: 5,
    evolve: tokenRevoked,
    keep: (keep) => keep.tokens(),
    effects: noEffects,
    text: (e) => e.tokenId,
    subjects: ({ tokenId }) => [tokenId],
  },
  FiltersExpired: {
    since: 1,
    evolve: (state, event) => expireFilters(state.allocator, event.until),
    keep: (keep, { until }) => keep.allocator.expired(until),
    effects: noEffects,
    text: (e) => `until ${timeText(e.until)}`,
    onWallClock: (event, shown) => ({ ...event, until: shown(event.until) }),
  },
  DigestRecorded: {
    since: 1,
    evolve: digestRecorded,
    keep: keepNothing,
    effects: noEffects,
    text: (e) => `entry ${e.index}: ${e.digest.slice(0, 16)}`,
  },
} satisfies Partial<EventKinds>;

function keepLeaderElected(keep: Keeper): void {
  for (const frameworkId of keep.state.frameworks.keys()) keepDisconnected(keep, frameworkId);
  for (const agentId of keep.state.agents.keys()) keepAgent(keep, agentId);
}

/** Policy changes affect every allocator client or framework. */
function keepPolicyChanged(keep: Keeper, { changes }: EventOf<"PolicyChanged">): void {
  if (changes.optimisticAfterMs !== undefined) {
    for (const number of keep.state.allocator.clients.keys()) keep.allocator.client(number);
  }
  if (changes.filterGpuResources === undefined) return;
  for (const [frameworkId, { spec }] of keep.state.frameworks) keep.allocator.terms(frameworkId, spec.roles);
}

function quotaText({ role, quota }: RoleQuota): string {
  if (quota === null) return `${role} quota removed`;
  const { guarantees, limits } = quota;
  return `${role} guarantees ${amountsText(guarantees)}, limits ${amountsText(limits)}`;
}

function amountsText(amounts: readonly (readonly [string, number])[]): string {
  return `{${amounts.map(([name, millis]) => `${name}:${formatMillis(millis)}`).join("; ")}}`;
}

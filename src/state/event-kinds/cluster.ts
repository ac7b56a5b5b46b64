// Cluster-wide events: leadership, log format, policy, role weights, quotas and access tokens.

import { expireFilters, formatMillis } from "../../allocator/index.ts";
import type { CopyOnWrite } from "../checkpoint/copy-on-write.ts";
import type { EventOf, RoleQuota } from "../events.ts";
import {
  clusterFounded,
  digestRecorded,
  formatRaised,
  leaderElected,
  policyChanged,
} from "../evolve/cluster.ts";
import { quotasUpdated } from "../evolve/quotas.ts";
import { tokenCreated, tokenRevoked, tokensAged } from "../evolve/tokens.ts";
import { weightsUpdated } from "../evolve/weights.ts";
import { preserveAgent } from "./agents.ts";
import { type EventKinds, preserveNothing } from "./event-kind.ts";
import { preserveDisconnected } from "./frameworks.ts";
import { settingsText, timeText } from "./texts.ts";

export const CLUSTER_EVENTS = {
  ClusterFounded: {
    since: 1,
    evolve: clusterFounded,
    preserve: preserveNothing,
    text: (e) => `cluster ${e.clusterId}`,
  },
  LeaderElected: {
    since: 1,
    evolve: leaderElected,
    preserve: preserveLeaderElected,
    text: (e) =>
      `${e.memberId} leads in term ${e.term}${e.domain === undefined ? "" : `, in region ${e.domain.region}`}`,
    onWallClock: (event, toWall) => ({
      ...event,
      frameworkDeadline: toWall(event.frameworkDeadline),
      agentDeadline: toWall(event.agentDeadline),
    }),
  },
  FormatRaised: {
    since: 4,
    evolve: formatRaised,
    preserve: preserveNothing,
    text: (e) => `format ${e.format}`,
    subjects: (e) => [`format ${e.format}`],
  },
  PolicyChanged: {
    since: 3,
    evolve: policyChanged,
    preserve: preservePolicyChanged,
    text: (e) => settingsText(e.changes),
  },
  WeightsUpdated: {
    since: 3,
    evolve: weightsUpdated,
    preserve: (cow, { weights }) => {
      cow.weights();
      cow.allocator.policies(weights.map(({ role }) => role));
    },
    text: (e) => e.weights.map(({ role, weightMillis }) => `${role} ${weightMillis / 1_000}`).join(", "),
    subjects: ({ weights }) => weights.map(({ role }) => role),
  },
  QuotasUpdated: {
    since: 3,
    evolve: quotasUpdated,
    preserve: (cow, { quotas }) => cow.allocator.policies(quotas.map(({ role }) => role)),
    text: (e) => e.quotas.map(quotaText).join(", "),
    subjects: ({ quotas }) => quotas.map(({ role }) => role),
  },
  TokenCreated: {
    since: 5,
    evolve: tokenCreated,
    preserve: (cow) => cow.tokens(),
    text: ({ token: { id, principal, role, onlyAt } }) =>
      `${id} for ${principal}${role === null ? "" : `, role ${role}`}${onlyAt === undefined ? "" : `, at ${onlyAt}`}`,
    onWallClock: (event, toWall) => {
      const { expiry } = event.token;
      return { ...event, token: { ...event.token, expiry: expiry === null ? null : toWall(expiry) } };
    },
    subjects: ({ token }) => (token.onlyAt === undefined ? [token.id, token.principal] : undefined),
  },
  TokenRevoked: {
    since: 5,
    evolve: tokenRevoked,
    preserve: (cow) => cow.tokens(),
    text: (e) => e.tokenId,
    subjects: ({ tokenId }) => [tokenId],
  },
  TokensAged: {
    since: 11,
    evolve: tokensAged,
    preserve: (cow) => cow.tokens(),
    text: (e) => `by ${e.byMs} ms`,
  },
  FiltersExpired: {
    since: 1,
    evolve: (state, event) => expireFilters(state.allocator, event.until),
    preserve: (cow, { until }) => cow.allocator.expired(until),
    text: (e) => `until ${timeText(e.until)}`,
    onWallClock: (event, toWall) => ({ ...event, until: toWall(event.until) }),
  },
  DigestRecorded: {
    since: 1,
    evolve: digestRecorded,
    preserve: preserveNothing,
    text: (e) => `entry ${e.index}: ${e.digest.slice(0, 16)}`,
  },
} satisfies Partial<EventKinds>;

function preserveLeaderElected(cow: CopyOnWrite): void {
  for (const frameworkId of cow.state.frameworks.keys()) preserveDisconnected(cow, frameworkId);
  for (const agentId of cow.state.agents.keys()) preserveAgent(cow, agentId);
}

/** Policy changes affect every allocator client or framework. */
function preservePolicyChanged(cow: CopyOnWrite, { changes }: EventOf<"PolicyChanged">): void {
  if (changes.optimisticAfterMs !== undefined) {
    for (const number of cow.state.allocator.clients.keys()) cow.allocator.client(number);
  }
  if (changes.filterGpuResources === undefined) return;
  for (const [frameworkId, { spec }] of cow.state.frameworks)
    cow.allocator.frameworkSpec(frameworkId, spec.roles);
}

function quotaText({ role, quota }: RoleQuota): string {
  if (quota === null) return `${role} quota removed`;
  const { guarantees, limits } = quota;
  return `${role} guarantees ${amountsText(guarantees)}, limits ${amountsText(limits)}`;
}

function amountsText(amounts: readonly (readonly [string, number])[]): string {
  return `{${amounts.map(([name, millis]) => `${name}:${formatMillis(millis)}`).join("; ")}}`;
}

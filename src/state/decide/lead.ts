// The first command of a new leader. It bootstraps the cluster if the log is empty and records the leader's configured
// policy.

import type { CommandOf, Context } from "../commands.ts";
import type { Event } from "../events.ts";
import { REREGISTRATION_MS_PER_THOUSAND_AGENTS } from "../limits.ts";
import { after } from "../lookups.ts";
import type { ClusterState } from "../model.ts";
import { rangeEvents } from "../network/subnets.ts";
import { type Policy, policyChanges } from "../policy.ts";
import { counterEvents } from "../restore/decide.ts";
import { RESTORED_FRAMEWORK_TIMEOUT_MS } from "../restore/limits.ts";
import { accepted, type Decision } from "./decision.ts";
import { rescind } from "./offers/rescind.ts";
import { agedTokens, missedMs } from "./token-expiry.ts";
import { initialWeights } from "./weights.ts";

export function decideLead(state: ClusterState, command: CommandOf<"lead">, context: Context): Decision {
  const { now, newClusterId, settings } = context;
  const counters = counterEvents(state, context);
  const frameworkTimeoutMs = Math.max(
    settings.frameworkReconnectMs,
    counters.length === 0 ? 0 : RESTORED_FRAMEWORK_TIMEOUT_MS,
  );
  const bootstrap: Event[] =
    state.clusterId === null ? [{ kind: "ClusterFounded", clusterId: newClusterId }] : [];
  const outageMs = command.hasKeptTime === true ? 0 : missedMs(state, now, context.wall);
  return accepted([
    ...counters,
    ...bootstrap,
    {
      kind: "LeaderElected",
      memberId: command.memberId,
      term: command.term,
      frameworkDeadline: after(now, frameworkTimeoutMs),
      agentDeadline: after(now, settings.agentReconnectMs + reregistrationAllowanceMs(state)),
      ...(settings.domain === undefined ? {} : { domain: settings.domain }),
      ...(outageMs === 0 ? {} : { outageMs }),
    },
    ...(command.policy === undefined ? [] : policyChanged(state, command.policy)),
    ...initialWeights(state, settings.initialWeights ?? []),
    ...rangeEvents(state, settings),
    ...agedTokens(state, context),
  ]);
}

/** All agents reregister at once, and those that wait for their turn must not be marked unreachable. */
function reregistrationAllowanceMs({ agents }: ClusterState): number {
  return Math.floor(agents.size / 1_000) * REREGISTRATION_MS_PER_THOUSAND_AGENTS;
}

/** Disabling optimistic offers rescinds the outstanding ones, because nothing would count them against quotas. */
export function decideSetPolicy(state: ClusterState, policy: Policy): Decision {
  const changes = policyChanged(state, policy);
  if (policy.optimisticAfterMs !== null || state.policy.optimisticAfterMs === null) return accepted(changes);
  const optimistic = [...state.offers.values()].filter((offer) => offer.optimistic === true);
  return accepted([...rescind(optimistic, "policy-changed"), ...changes]);
}

/** Records the settings that changed. Offers made under the previous policy stay valid. */
function policyChanged(state: ClusterState, policy: Policy): readonly Event[] {
  const changes = policyChanges(state.policy, policy);
  return Object.keys(changes).length === 0 ? [] : [{ kind: "PolicyChanged", changes }];
}

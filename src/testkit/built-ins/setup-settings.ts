// The masters' settings in a new cluster from `tepui setup`.
import { parseAgentRemovalLimit } from "../../host/config/agent-removal-limit.ts";
import { NEW_CLUSTER } from "../../host/setup/new-cluster.ts";
import type { Settings } from "../../state/commands.ts";
import { type Policy, policyOf } from "../../state/policy.ts";

const { agentReconnectTimeout, ...policy } = NEW_CLUSTER;

export const SETUP_POLICY: Policy = policyOf(policy);
export const DEFAULT_SETTINGS: Settings = { frameworkReconnectMs: 600_000, agentReconnectMs: 75_000 };
export const SETUP_SETTINGS: Settings = {
  ...DEFAULT_SETTINGS,
  agentReconnectMs: agentReconnectTimeout * 1_000,
  agentRemovalLimit: parseAgentRemovalLimit(undefined),
};

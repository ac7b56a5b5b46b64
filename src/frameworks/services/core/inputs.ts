// Events that the core consumes. User requests arrive through `Services` instead.

import type { SchedulerInput } from "../../runtime/core.ts";
import type { AdmissionVerdict } from "../../sdk/pure.ts";
import type { Namespaces } from "../../shared/definitions/namespaces.ts";
import type { PathId } from "../../shared/definitions/types.ts";
import type { KnownAgent } from "./spread/known-agents.ts";

export type Input =
  | SchedulerInput
  /**
   * A result of a health check that the scheduler runs itself. Results of Mesos health checks arrive in status updates.
   */
  | {
      readonly kind: "health";
      readonly taskId: string;
      /** Index in the app's health checks. */
      readonly check: number;
      readonly isHealthy: boolean;
      /** Reported as `lastFailureCause`. */
      readonly cause?: string;
      /** The check reached `maxConsecutiveFailures`, so the instance must be killed. */
      readonly shouldKill?: boolean;
      /** It would be killed, if its host responded at all. */
      readonly isSpared?: true;
      /** Neither the task nor its agent has responded. */
      readonly isUnconfirmed?: true;
      /** Only the task's agent has got a response. */
      readonly passesOnAgent?: true;
    }
  /** The combined result of a task's readiness checks. */
  | { readonly kind: "readiness"; readonly taskId: string; readonly isReady: boolean }
  | { readonly kind: "namespaces"; readonly namespaces: Namespaces }
  /** Secrets that services use may have got their first version. */
  | { readonly kind: "secrets" }
  /** The IP addresses of agents, by id. */
  | { readonly kind: "agent-addresses"; readonly addresses: ReadonlyMap<string, string> }
  /** The agents that the masters can offer. */
  | { readonly kind: "agents"; readonly agents: readonly KnownAgent[] }
  /** The response to the action `check-replacement`. */
  | {
      readonly kind: "verdict";
      readonly specId: PathId;
      readonly key: string;
      readonly verdict: AdmissionVerdict;
    }
  /** The action of this name has had its turn. */
  | { readonly kind: "repairs-persisted" }
  /** The core's timer fired. */
  | { readonly kind: "time" };

export function nameOfInput(input: Input): string | undefined {
  if (input.kind === "health" || input.kind === "readiness")
    return `the check results of task ${input.taskId}`;
  if (input.kind === "agents") return "the list of agents";
  return input.kind === "agent-addresses" ? "the addresses of the agents" : undefined;
}

// Reads the environment variables that an agent gives to a custom executor.
import { parseMesosDuration } from "../../../contract/durations.ts";
import { EXECUTOR_RETRY_MS_MAX } from "../limits.ts";

export type Variables = Readonly<Record<string, string | undefined>>;

export interface ExecutorEnvironment {
  /** `host:port` of the agent. */
  readonly agent: string;
  readonly frameworkId: string;
  readonly executorId: string;
  readonly token: string | undefined;
  /** How long the executor waits for its agent to return. Zero if the framework does not checkpoint. */
  readonly recoveryTimeoutMs: number;
  readonly retryMsMax: number;
}

/** @throws Error if a required variable is missing */
export function readExecutorEnvironment(variables: Variables): ExecutorEnvironment {
  const required = (name: string): string => {
    const value = variables[name]?.trim() ?? "";
    if (value === "") throw new Error(`${name} is not set: an executor must be started by an agent`);
    return value;
  };
  const duration = (name: string): number | null => parseMesosDuration(variables[name] ?? "");
  return {
    agent: required("MESOS_AGENT_ENDPOINT"),
    frameworkId: required("MESOS_FRAMEWORK_ID"),
    executorId: required("MESOS_EXECUTOR_ID"),
    token: variables.MESOS_EXECUTOR_AUTHENTICATION_TOKEN,
    recoveryTimeoutMs: duration("MESOS_RECOVERY_TIMEOUT") ?? 0,
    retryMsMax: Math.min(duration("MESOS_SUBSCRIPTION_BACKOFF_MAX") ?? Infinity, EXECUTOR_RETRY_MS_MAX),
  };
}

// Hands the scheduler's checks of unpublished ports on the cluster network to the agent, because the scheduler's machine
// has a route to containers only if it also runs an agent. A task has room for one health check and one general check.

import { hasClusterAddress } from "../../shared/placement/networks.ts";
import type { Place } from "../../shared/placement/place.ts";
import { type ServiceSettings, settingsOf } from "../core/settings/settings.ts";
import type { AppCheck, AppDefinition, AppHealthCheck, ReadinessCheck } from "../definitions/types.ts";
import type { RunSpec } from "../model.ts";
import { hasCustomExecutor } from "../placement/resources/requests.ts";
import { isHostNetwork } from "../placement/spec-ports.ts";
import { isRunByAgent } from "../placement/task-info/checks.ts";

type Checked = Pick<ServiceSettings, "networks" | "ports" | "healthChecks" | "readinessChecks" | "check">;
type Agent = Pick<Place, "attributes">;

/** Unlike the scheduler, an agent does not check more often during startup, and deployments wait for the first success. */
const INTERVAL_SECONDS_MAX = 5;
const DELAY_SECONDS = 1;
const LOCAL_NETWORKS: ReadonlySet<string> = new Set(["bridge", "none"]);

/** Returns the checks as the agent and the scheduler run them. Health checks keep their indexes. */
export function checksOn(spec: RunSpec, agent: Agent | undefined): Checked {
  const app = settingsOf(spec);
  if (agent === undefined || !hasClusterAddress(app.networks, agent)) return app;
  const delegated = delegableHealthCheck(app);
  const readiness = delegatedReadinessCheck(app, agent);
  return {
    ...app,
    healthChecks: app.healthChecks.map((check) => (check === delegated ? toAgentHealthCheck(check) : check)),
    ...(readiness === undefined ? {} : { check: toAgentCheck(app, readiness), readinessChecks: [] }),
  };
}

/** The readiness check whose result arrives as the task's check status. */
export function delegatedReadinessCheck(app: Checked, agent: Agent): ReadinessCheck | undefined {
  return hasClusterAddress(app.networks, agent) ? delegableReadinessCheck(app) : undefined;
}

/** The fields with a check of an unpublished port that the agent cannot take over. */
export function undelegableChecks(app: Checked): readonly string[] {
  const delegated = delegableHealthCheck(app);
  const health = app.healthChecks.some(
    (check) => check !== delegated && !isRunByAgent(check) && isUnpublished(app, check),
  );
  const readiness = unpublishedReadinessCheck(app) !== delegableReadinessCheck(app);
  return [...(health ? ["healthChecks"] : []), ...(readiness ? ["readinessChecks"] : [])];
}

/**
 * The fields with a check for which the scheduler could connect to something other than the task: to a port of the
 * agent, to a bridge address, which every agent reuses, or to an address that a custom executor reports.
 */
export function checksBeyondTask(definition: AppDefinition): readonly string[] {
  const app = settingsOf({ kind: "app", definition });
  const hasOwnAddress =
    isHostNetwork(app.networks) || app.networks.every(({ name = "bridge" }) => !LOCAL_NETWORKS.has(name));
  const isBeyond = (check: AppHealthCheck): boolean =>
    hasCustomExecutor(definition) ||
    (isUnpublished(app, check) && (!hasOwnAddress || check.ipProtocol === "IPv6"));
  const health = app.healthChecks.some((check) => !isRunByAgent(check) && isBeyond(check));
  const readiness = app.readinessChecks.some((check) => isBeyond({ portIndex: portIndexOf(app, check) }));
  return [...(health ? ["healthChecks"] : []), ...(readiness ? ["readinessChecks"] : [])];
}

function delegableHealthCheck(app: Checked): AppHealthCheck | undefined {
  return app.healthChecks.some(isRunByAgent)
    ? undefined
    : app.healthChecks.find((check) => isUnpublished(app, check));
}

/** General checks do not support HTTPS. */
function delegableReadinessCheck(app: Checked): ReadinessCheck | undefined {
  const check = unpublishedReadinessCheck(app);
  return check?.protocol === "HTTPS" || app.check !== undefined ? undefined : check;
}

function unpublishedReadinessCheck(app: Checked): ReadinessCheck | undefined {
  return app.readinessChecks.find((check) => isUnpublished(app, { portIndex: portIndexOf(app, check) }));
}

export function portIndexOf(app: Checked, { portName = "http-api" }: ReadinessCheck): number {
  return app.ports.findIndex(({ name }) => name === portName);
}

/** An explicit `port` is always a port of the container. */
function isUnpublished(app: Checked, { port = 0, portIndex = 0 }: AppHealthCheck): boolean {
  const mapping = app.ports[portIndex];
  return port > 0 || (mapping?.hostPort === undefined && (mapping?.containerPort ?? 0) > 0);
}

/** A shorter interval allows proportionally more failures, so that a failing task is killed no earlier. */
function toAgentHealthCheck(check: AppHealthCheck): AppHealthCheck {
  const { protocol, intervalSeconds = 60, maxConsecutiveFailures = 3 } = check;
  const factor = Math.max(1, intervalSeconds / INTERVAL_SECONDS_MAX);
  return {
    ...check,
    protocol: protocol === "TCP" ? "MESOS_TCP" : protocol === "HTTPS" ? "MESOS_HTTPS" : "MESOS_HTTP",
    delaySeconds: DELAY_SECONDS,
    intervalSeconds: Math.min(intervalSeconds, INTERVAL_SECONDS_MAX),
    maxConsecutiveFailures: Math.ceil(maxConsecutiveFailures * factor),
  };
}

function toAgentCheck(app: Checked, check: ReadinessCheck): AppCheck {
  const { path = "/", intervalSeconds = 30, timeoutSeconds = 10 } = check;
  return {
    http: { portIndex: portIndexOf(app, check), path },
    delaySeconds: DELAY_SECONDS,
    intervalSeconds: Math.min(intervalSeconds, INTERVAL_SECONDS_MAX),
    timeoutSeconds,
  };
}

// Derives the probes that the scheduler sends to a task: Marathon's HTTP, HTTPS and TCP health checks, and readiness
// checks. Mesos health checks run on the agent instead.

import { ipVersionOf } from "../../../kernel/address.ts";
import type { Place } from "../../shared/placement/place.ts";
import { settingsOf } from "../core/settings/settings.ts";
import type { AppHealthCheck } from "../definitions/types.ts";
import type { InstanceTask, RunSpec } from "../model.ts";
import { isHostNetwork } from "../placement/spec-ports.ts";
import { checksOn, portIndexOf } from "./delegation.ts";

/** The target is always the instance itself. */
export interface Probe {
  readonly protocol: "HTTP" | "HTTPS" | "TCP";
  readonly host: string;
  readonly port: number;
  readonly ipVersion: 4 | 6;
  readonly path: string;
  readonly timeoutMs: number;
}

export interface HealthProbe extends Probe {
  /** Index in the app's health checks. */
  readonly check: number;
  readonly intervalMs: number;
  readonly graceMs: number;
  /** With 0, the task is never killed. */
  readonly failuresMax: number;
  readonly ignores1xx: boolean;
}

export interface ReadinessProbe extends Probe {
  readonly intervalMs: number;
  readonly readyStatuses: readonly number[];
}

export function healthProbes(spec: RunSpec, task: InstanceTask, place: Place): readonly HealthProbe[] {
  return checksOn(spec, place).healthChecks.flatMap((check, index) => {
    const { protocol = "HTTP" } = check;
    if (protocol !== "HTTP" && protocol !== "HTTPS" && protocol !== "TCP") return [];
    const target = addressOf(spec, task, place, check);
    if (target === undefined) return [];
    return {
      ...target,
      check: index,
      protocol,
      ipVersion: check.ipProtocol === "IPv6" ? 6 : 4,
      path: check.path ?? "/",
      timeoutMs: (check.timeoutSeconds ?? 20) * 1_000,
      intervalMs: Math.max(1, check.intervalSeconds ?? 60) * 1_000,
      graceMs: (check.gracePeriodSeconds ?? 300) * 1_000,
      failuresMax: check.maxConsecutiveFailures ?? 3,
      ignores1xx: check.ignoreHttp1xx === true,
    };
  });
}

export function readinessProbes(spec: RunSpec, task: InstanceTask, place: Place): readonly ReadinessProbe[] {
  return checksOn(spec, place).readinessChecks.flatMap((check) => {
    const index = portIndexOf(settingsOf(spec), check);
    const target = addressOf(spec, task, place, { portIndex: index });
    if (target === undefined) return [];
    return {
      ...target,
      protocol: check.protocol ?? "HTTP",
      ipVersion: 4,
      path: check.path ?? "/",
      timeoutMs: (check.timeoutSeconds ?? 10) * 1_000,
      intervalMs: Math.max(1, check.intervalSeconds ?? 30) * 1_000,
      readyStatuses: check.httpStatusCodesForReady ?? [200],
    };
  });
}

/**
 * Returns the host port if the port is mapped, and otherwise the container's address. Undefined if there is no such
 * port.
 */
function addressOf(
  spec: RunSpec,
  { hostPorts, ipAddresses }: InstanceTask,
  place: Place,
  { port = 0, portIndex = 0, ipProtocol = "IPv4" }: AppHealthCheck,
): { readonly host: string; readonly port: number } | undefined {
  const { networks, ports } = settingsOf(spec);
  const { address = place.host } = place;
  // An agent advertises one address. If that is IPv4, only its hostname can resolve to an IPv6 address.
  const host = ipProtocol === "IPv6" && ipVersionOf(address) === 4 ? place.host : address;
  const taskAddress = ipAddresses.find(({ protocol }) => protocol === ipProtocol)?.ipAddress ?? host;
  const isBridged = networks.some(({ mode }) => mode === "container/bridge");
  if (port > 0) return { host: isBridged ? host : taskAddress, port };
  const hostPort = hostPorts[portIndex] ?? 0;
  // On the host network, the task reports the host's IP addresses, which need no DNS lookup.
  if (hostPort > 0) return { host: isHostNetwork(networks) ? taskAddress : host, port: hostPort };
  const { containerPort = 0 } = ports[portIndex] ?? {};
  return containerPort > 0 ? { host: taskAddress, port: containerPort } : undefined;
}

// Builds the checks that agents run: MESOS_* and COMMAND health checks, pod health checks, and general checks. The
// scheduler runs Marathon's HTTP and TCP health checks itself.
import type { CheckInfo, CommandInfo, HealthCheck } from "../../../../contract/types.ts";
import { omitUndefined } from "../../../shared/tasks/omit-undefined.ts";
import type {
  AppCheck,
  AppHealthCheck,
  Check,
  MesosCommand,
  HealthCheck as PodHealthCheck,
} from "../../definitions/types.ts";
import type { SpecPort } from "../spec-ports.ts";

/** The task's ports. Agents probe them from inside the task's network namespace. */
export interface TaskPorts {
  readonly ports: readonly SpecPort[];
  /** 0 for a port that has no host port. */
  readonly hostPorts: readonly number[];
}

/** In Marathon, `maxConsecutiveFailures: 0` means no limit, but Mesos would kill the task on the first failure. */
const FAILURES_MAX = 2 ** 32 - 1;

interface Timing {
  readonly delaySeconds?: number;
  readonly intervalSeconds?: number;
  readonly timeoutSeconds?: number;
}

export function isRunByAgent({ protocol = "HTTP" }: AppHealthCheck): boolean {
  return protocol === "COMMAND" || protocol.startsWith("MESOS_");
}

/** Mesos supports one health check per task, so the first is used. */
export function healthCheckOfApp(
  checks: readonly AppHealthCheck[] | undefined,
  taskPorts: TaskPorts,
): HealthCheck | undefined {
  const check = checks?.find(isRunByAgent);
  if (check === undefined) return undefined;
  return { ...healthTimingOf(check), ...probeOfApp(check, taskPorts) };
}

function probeOfApp(check: AppHealthCheck, taskPorts: TaskPorts): HealthCheck {
  const { protocol, command, path, ipProtocol } = check;
  if (protocol === "COMMAND") {
    return { type: "COMMAND", command: { shell: true, value: command?.value ?? "" } };
  }
  const target = { port: portOf(check, taskPorts), ...omitUndefined({ protocol: ipProtocol }) };
  if (protocol === "MESOS_TCP") return { type: "TCP", tcp: target };
  const scheme = protocol === "MESOS_HTTPS" ? "https" : "http";
  return { type: "HTTP", http: { ...target, scheme, ...omitUndefined({ path }) } };
}

export function healthCheckOfContainer(check: PodHealthCheck, taskPorts: TaskPorts): HealthCheck {
  const { http, tcp, exec } = check;
  const timing = healthTimingOf(check);
  if (exec !== undefined) return { ...timing, type: "COMMAND", command: commandOf(exec.command) };
  if (tcp !== undefined)
    return { ...timing, type: "TCP", tcp: { port: endpointPort(tcp.endpoint, taskPorts) } };
  const { endpoint = "", scheme = "HTTP", path } = http ?? {};
  const target = {
    port: endpointPort(endpoint, taskPorts),
    scheme: scheme.toLowerCase(),
    ...omitUndefined({ path }),
  };
  return { ...timing, type: "HTTP", http: target };
}

export function checkOfApp(check: AppCheck, taskPorts: TaskPorts): CheckInfo {
  const { http, tcp, exec } = check;
  if (exec !== undefined) return commandCheck(check, exec.command);
  if (tcp !== undefined) return { ...timingOf(check), type: "TCP", tcp: { port: portOf(tcp, taskPorts) } };
  const target = { port: portOf(http ?? {}, taskPorts), ...omitUndefined({ path: http?.path }) };
  return { ...timingOf(check), type: "HTTP", http: target };
}

export function checkOfContainer(check: Check, taskPorts: TaskPorts): CheckInfo {
  const { http, tcp, exec } = check;
  if (exec !== undefined) return commandCheck(check, exec.command);
  if (tcp !== undefined) {
    return { ...timingOf(check), type: "TCP", tcp: { port: endpointPort(tcp.endpoint, taskPorts) } };
  }
  const target = {
    port: endpointPort(http?.endpoint ?? "", taskPorts),
    ...omitUndefined({ path: http?.path }),
  };
  return { ...timingOf(check), type: "HTTP", http: target };
}

function commandCheck(timing: Timing, command: MesosCommand): CheckInfo {
  return { ...timingOf(timing), type: "COMMAND", command: { command: commandOf(command) } };
}

export function commandOf(command: MesosCommand): CommandInfo {
  if ("shell" in command) return { shell: true, value: command.shell };
  const [value] = command.argv;
  return { shell: false, ...omitUndefined({ value }), arguments: command.argv };
}

function portOf(
  { port, portIndex = 0 }: { readonly port?: number; readonly portIndex?: number },
  taskPorts: TaskPorts,
): number {
  return port ?? portAt(portIndex, taskPorts);
}

function endpointPort(name: string, taskPorts: TaskPorts): number {
  return portAt(
    taskPorts.ports.findIndex((port) => port.name === name),
    taskPorts,
  );
}

function portAt(index: number, { ports, hostPorts }: TaskPorts): number {
  return ports[index]?.containerPort || (hostPorts[index] ?? 0);
}

function healthTimingOf(
  check: Timing & { readonly gracePeriodSeconds?: number; readonly maxConsecutiveFailures?: number },
): HealthCheck {
  const { gracePeriodSeconds: grace_period_seconds, maxConsecutiveFailures: failures } = check;
  return {
    ...timingOf(check),
    ...omitUndefined({
      grace_period_seconds,
      consecutive_failures: failures === 0 ? FAILURES_MAX : failures,
    }),
  };
}

function timingOf({ delaySeconds, intervalSeconds, timeoutSeconds }: Timing) {
  return omitUndefined({
    delay_seconds: delaySeconds,
    interval_seconds: intervalSeconds,
    timeout_seconds: timeoutSeconds,
  });
}

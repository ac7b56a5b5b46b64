// Builds the checks that agents run: MESOS_* and COMMAND health checks, pod health checks, and general checks. The
// scheduler runs Marathon's HTTP and TCP health checks itself.
import type { CheckInfo, CommandInfo, HealthCheck } from "../../../contract/types.ts";
import type {
  AppCheck,
  AppHealthCheck,
  Check,
  MesosCommand,
  HealthCheck as PodHealthCheck,
} from "../definitions/types.ts";
import { given } from "./given.ts";
import type { SpecPort } from "./spec-ports.ts";

/** The task's ports. Agents probe them from inside the task's network namespace. */
export interface AskedPorts {
  readonly ports: readonly SpecPort[];
  /** 0 for a port that has no host port. */
  readonly hostPorts: readonly number[];
}

/** In Marathon, `maxConsecutiveFailures: 0` means no limit, but Mesos would kill the task on the first failure. */
const FAILURES_MAX = 2 ** 32 - 1;

interface Times {
  readonly delaySeconds?: number;
  readonly intervalSeconds?: number;
  readonly timeoutSeconds?: number;
}

export function isMadeByAgent({ protocol = "HTTP" }: AppHealthCheck): boolean {
  return protocol === "COMMAND" || protocol.startsWith("MESOS_");
}

/** Mesos supports one health check per task, so the first is used. */
export function healthCheckOfApp(
  checks: readonly AppHealthCheck[] | undefined,
  asked: AskedPorts,
): HealthCheck | undefined {
  const check = checks?.find(isMadeByAgent);
  if (check === undefined) return undefined;
  return { ...healthTimesOf(check), ...questionOfApp(check, asked) };
}

function questionOfApp(check: AppHealthCheck, asked: AskedPorts): HealthCheck {
  const { protocol, command, path, ipProtocol } = check;
  if (protocol === "COMMAND") {
    return { type: "COMMAND", command: { shell: true, value: command?.value ?? "" } };
  }
  const server = { port: portOf(check, asked), ...given({ protocol: ipProtocol }) };
  if (protocol === "MESOS_TCP") return { type: "TCP", tcp: server };
  const scheme = protocol === "MESOS_HTTPS" ? "https" : "http";
  return { type: "HTTP", http: { ...server, scheme, ...given({ path }) } };
}

export function healthCheckOfContainer(check: PodHealthCheck, asked: AskedPorts): HealthCheck {
  const { http, tcp, exec } = check;
  const times = healthTimesOf(check);
  if (exec !== undefined) return { ...times, type: "COMMAND", command: commandOf(exec.command) };
  if (tcp !== undefined) return { ...times, type: "TCP", tcp: { port: endpointPort(tcp.endpoint, asked) } };
  const { endpoint = "", scheme = "HTTP", path } = http ?? {};
  const server = { port: endpointPort(endpoint, asked), scheme: scheme.toLowerCase(), ...given({ path }) };
  return { ...times, type: "HTTP", http: server };
}

export function checkOfApp(check: AppCheck, asked: AskedPorts): CheckInfo {
  const { http, tcp, exec } = check;
  if (exec !== undefined) return commandCheck(check, exec.command);
  if (tcp !== undefined) return { ...timesOf(check), type: "TCP", tcp: { port: portOf(tcp, asked) } };
  const server = { port: portOf(http ?? {}, asked), ...given({ path: http?.path }) };
  return { ...timesOf(check), type: "HTTP", http: server };
}

export function checkOfContainer(check: Check, asked: AskedPorts): CheckInfo {
  const { http, tcp, exec } = check;
  if (exec !== undefined) return commandCheck(check, exec.command);
  if (tcp !== undefined) {
    return { ...timesOf(check), type: "TCP", tcp: { port: endpointPort(tcp.endpoint, asked) } };
  }
  const server = { port: endpointPort(http?.endpoint ?? "", asked), ...given({ path: http?.path }) };
  return { ...timesOf(check), type: "HTTP", http: server };
}

function commandCheck(times: Times, command: MesosCommand): CheckInfo {
  return { ...timesOf(times), type: "COMMAND", command: { command: commandOf(command) } };
}

export function commandOf(command: MesosCommand): CommandInfo {
  if ("shell" in command) return { shell: true, value: command.shell };
  const [value] = command.argv;
  return { shell: false, ...given({ value }), arguments: command.argv };
}

function portOf(
  { port, portIndex = 0 }: { readonly port?: number; readonly portIndex?: number },
  asked: AskedPorts,
): number {
  return port ?? portAt(portIndex, asked);
}

function endpointPort(name: string, asked: AskedPorts): number {
  return portAt(
    asked.ports.findIndex((port) => port.name === name),
    asked,
  );
}

function portAt(index: number, { ports, hostPorts }: AskedPorts): number {
  return ports[index]?.containerPort || (hostPorts[index] ?? 0);
}

function healthTimesOf(
  check: Times & { readonly gracePeriodSeconds?: number; readonly maxConsecutiveFailures?: number },
): HealthCheck {
  const { gracePeriodSeconds: grace_period_seconds, maxConsecutiveFailures: failures } = check;
  return {
    ...timesOf(check),
    ...given({ grace_period_seconds, consecutive_failures: failures === 0 ? FAILURES_MAX : failures }),
  };
}

function timesOf({ delaySeconds, intervalSeconds, timeoutSeconds }: Times) {
  return given({
    delay_seconds: delaySeconds,
    interval_seconds: intervalSeconds,
    timeout_seconds: timeoutSeconds,
  });
}

// Validates a task's check and health check. Uses Mesos' messages for the errors that Mesos also rejects.
import type { CheckInfo, CommandInfo, HealthCheck, TaskInfo } from "../../contract/types.ts";
import type { ContainerSpec } from "../runtime.ts";
import { faultOfCommand } from "../runtimes/check-spec.ts";
import { wordsOf } from "../wishes/command.ts";

/** @param spec of the container to check */
export function faultOfChecks(
  { health_check, check }: Pick<TaskInfo, "health_check" | "check">,
  spec: Pick<ContainerSpec, "environment">,
): string | null {
  const health = health_check && faultOf(health_check, health_check.command, "health check", spec);
  if (health != null) return `Task uses invalid health check: ${health}`;
  const generic = check && faultOf(check, check.command?.command, "check", spec);
  return generic == null ? null : `Task uses invalid check: ${generic}`;
}

function faultOf(
  check: HealthCheck | CheckInfo,
  command: CommandInfo | undefined,
  what: string,
  spec: Pick<ContainerSpec, "environment">,
): string | null {
  const times = faultOfTimes(check);
  if (times !== null) return times;
  const { type, http, tcp } = check;
  switch (type) {
    case "COMMAND":
      return command === undefined
        ? `Expecting 'command' to be set for COMMAND ${what}`
        : faultOfWords(command, spec.environment);
    case "HTTP":
      return http === undefined
        ? `Expecting 'http' to be set for HTTP ${what}`
        : (faultOfHttp(http, what) ?? faultOfPort(http.port));
    case "TCP":
      return tcp === undefined ? `Expecting 'tcp' to be set for TCP ${what}` : faultOfPort(tcp.port);
    case undefined:
      return `a ${what} must specify 'type'`;
    default:
      return `'${type}' is not a valid ${what} type`;
  }
}

function faultOfWords(command: CommandInfo, around: ContainerSpec["environment"]): string | null {
  if ((command.value ?? "") === "") return "its command has no 'value'";
  const variables = (command.environment?.variables ?? []).map(({ name, value = "" }) => [name, value]);
  const environment = { ...around, ...Object.fromEntries(variables) };
  return faultOfCommand({ argv: wordsOf(command).argv, environment } as ContainerSpec);
}

function faultOfHttp({ path, ...http }: NonNullable<HealthCheck["http"]>, what: string): string | null {
  if (path !== undefined && !path.startsWith("/"))
    return `The path '${path}' of HTTP ${what} must start with '/'`;
  const { scheme } = http;
  return scheme === undefined || scheme === "http" || scheme === "https"
    ? null
    : `Unsupported HTTP health check scheme: '${scheme}'`;
}

function faultOfPort(port: number): string | null {
  return port >= 1 && port <= 65_535 ? null : `invalid port ${port}`;
}

/** Also rejects NaN. */
function faultOfTimes(check: HealthCheck | CheckInfo): string | null {
  const times = {
    delay_seconds: check.delay_seconds,
    grace_period_seconds: "grace_period_seconds" in check ? check.grace_period_seconds : undefined,
    interval_seconds: check.interval_seconds,
    timeout_seconds: check.timeout_seconds,
  };
  const wrong = Object.entries(times).find(([, seconds]) => seconds !== undefined && !(seconds >= 0));
  return wrong === undefined ? null : `Expecting '${wrong[0]}' to be non-negative`;
}

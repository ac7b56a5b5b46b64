// Validates a task's check and health check. Uses Mesos' messages for the errors that Mesos also rejects.
import type { CheckInfo, CommandInfo, HealthCheck, TaskInfo } from "../../contract/types.ts";
import { toCommandLine } from "../container-spec/command.ts";
import type { ContainerSpec } from "../runtime.ts";
import { validateCommand } from "../runtimes/validate-spec.ts";

/** @param spec of the container to check */
export function validateChecks(
  { health_check, check }: Pick<TaskInfo, "health_check" | "check">,
  spec: Pick<ContainerSpec, "environment">,
): string | null {
  const healthCheckError =
    health_check && validateCheck(health_check, health_check.command, "health check", spec);
  if (healthCheckError != null) return `Task uses invalid health check: ${healthCheckError}`;
  const checkError = check && validateCheck(check, check.command?.command, "check", spec);
  return checkError == null ? null : `Task uses invalid check: ${checkError}`;
}

function validateCheck(
  check: HealthCheck | CheckInfo,
  command: CommandInfo | undefined,
  label: string,
  spec: Pick<ContainerSpec, "environment">,
): string | null {
  const durationError = validateDurations(check);
  if (durationError !== null) return durationError;
  const { type, http, tcp } = check;
  switch (type) {
    case "COMMAND":
      return command === undefined
        ? `Expecting 'command' to be set for COMMAND ${label}`
        : validateCheckCommand(command, spec.environment);
    case "HTTP":
      return http === undefined
        ? `Expecting 'http' to be set for HTTP ${label}`
        : (validateHttp(http, label) ?? validatePort(http.port));
    case "TCP":
      return tcp === undefined ? `Expecting 'tcp' to be set for TCP ${label}` : validatePort(tcp.port);
    case undefined:
      return `a ${label} must specify 'type'`;
    default:
      return `'${type}' is not a valid ${label} type`;
  }
}

function validateCheckCommand(
  command: CommandInfo,
  containerEnvironment: ContainerSpec["environment"],
): string | null {
  if ((command.value ?? "") === "") return "its command has no 'value'";
  const variables = (command.environment?.variables ?? []).map(({ name, value = "" }) => [name, value]);
  const environment = { ...containerEnvironment, ...Object.fromEntries(variables) };
  return validateCommand({ argv: toCommandLine(command).argv, environment } as ContainerSpec);
}

function validateHttp({ path, ...http }: NonNullable<HealthCheck["http"]>, label: string): string | null {
  if (path !== undefined && !path.startsWith("/"))
    return `The path '${path}' of HTTP ${label} must start with '/'`;
  const { scheme } = http;
  return scheme === undefined || scheme === "http" || scheme === "https"
    ? null
    : `Unsupported HTTP health check scheme: '${scheme}'`;
}

function validatePort(port: number): string | null {
  return port >= 1 && port <= 65_535 ? null : `invalid port ${port}`;
}

/** Also rejects NaN. */
function validateDurations(check: HealthCheck | CheckInfo): string | null {
  const durations = {
    delay_seconds: check.delay_seconds,
    grace_period_seconds: "grace_period_seconds" in check ? check.grace_period_seconds : undefined,
    interval_seconds: check.interval_seconds,
    timeout_seconds: check.timeout_seconds,
  };
  const invalid = Object.entries(durations).find(([, seconds]) => seconds !== undefined && !(seconds >= 0));
  return invalid === undefined ? null : `Expecting '${invalid[0]}' to be non-negative`;
}

// The Docker-style `--health-*` flags, and the equivalent SDK health checks.
import { Command } from "commander";
import { expect, test } from "vitest";
import {
  type HealthFlags,
  healthSettings,
  toHealthCheck,
  validateHealthFlags,
} from "../../../../src/cli/flags/health-flags.ts";
import { withSettings } from "../../../../src/cli/flags/settings.ts";
import { toHealthCheck as healthCheckOf } from "../../../../src/frameworks/sdk/tasks/health-check.ts";

async function parseFlags(...args: readonly string[]): Promise<HealthFlags> {
  const command = withSettings(new Command().exitOverride(), healthSettings)
    .configureOutput({ writeErr: () => undefined })
    .hook("preAction", validateHealthFlags)
    .action(() => undefined);
  await command.parseAsync(args, { from: "user" });
  return command.opts<HealthFlags>();
}

test("converts Docker's flags to a Mesos health check", async () => {
  const { healthCheck } = toHealthCheck(
    await parseFlags(
      "--health-cmd",
      "curl -f localhost",
      "--health-interval",
      "1m30s",
      "--health-timeout=500ms",
    ),
  );
  expect(healthCheck && healthCheckOf(healthCheck)).toEqual({
    type: "COMMAND",
    command: { shell: true, value: "curl -f localhost" },
    delay_seconds: 90,
    interval_seconds: 90,
    timeout_seconds: 0.5,
    grace_period_seconds: 0,
    consecutive_failures: 3,
  });
});

test("treats a plain number as seconds and zero as Docker's default", async () => {
  const flags = await parseFlags("--health-cmd", "true", "--health-interval", "5", "--health-timeout", "0s");
  expect(toHealthCheck(flags).healthCheck).toMatchObject({ intervalSeconds: 5, timeoutSeconds: 30 });
  expect(toHealthCheck(await parseFlags())).toEqual({});
});

test("rejects invalid values and combinations", async () => {
  await expect(parseFlags("--health-retries", "3")).rejects.toThrow(
    "--health-retries <n> requires --health-cmd",
  );
  await expect(parseFlags("--health-cmd", " ")).rejects.toThrow("requires --health-cmd with a command");
  await expect(parseFlags("--health-cmd", "true", "--health-interval", "soon")).rejects.toThrow(
    "must be a duration",
  );
  await expect(parseFlags("--health-cmd", "true", "--health-retries", "-1")).rejects.toThrow("whole number");
});

test("builds the SDK's other health check types", () => {
  expect(healthCheckOf({ http: { port: 80, path: "/health" }, failures: 5 })).toEqual({
    type: "HTTP",
    http: { port: 80, path: "/health" },
    consecutive_failures: 5,
  });
  expect(healthCheckOf({ tcp: { port: 80 } })).toEqual({ type: "TCP", tcp: { port: 80 } });
  expect(healthCheckOf({ command: ["test", "-e", "x"] })).toMatchObject({
    command: { shell: false, value: "test", arguments: ["test", "-e", "x"] },
  });
});

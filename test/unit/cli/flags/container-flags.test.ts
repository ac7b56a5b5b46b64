import { Command } from "commander";
import { expect, test } from "vitest";
import {
  type ContainerFlags,
  containerSettings,
  toContainerFields,
  validateContainerFlags,
} from "../../../../src/cli/flags/container-flags.ts";
import { toOption } from "../../../../src/cli/flags/setting-values.ts";

/** @throws CommanderError on a usage error */
function parseFlags(...args: string[]): ContainerFlags {
  const command = new Command().exitOverride().configureOutput({ writeErr: () => undefined });
  command.option("--image <image>");
  for (const setting of containerSettings) command.addOption(toOption(setting));
  return command.parse(args, { from: "user" }).opts();
}

test("converts flags to Docker parameters in the TaskInfo", () => {
  const flags = parseFlags(
    ...["--image", "app", "-v", "/a:/b:ro", "-v", "/c:/d", "-e", "X=1=2", "-w", "/w", "--cap-drop", "all"],
    ...["--privileged", "--memory-limit", "1g"],
  );
  expect(validateContainerFlags(flags)).toBeNull();
  expect(toContainerFields(flags)).toEqual({
    container: {
      docker: {
        image: "app",
        privileged: true,
        parameters: [
          { key: "volume", value: "/a:/b:ro" },
          { key: "volume", value: "/c:/d" },
          { key: "workdir", value: "/w" },
          { key: "cap-drop", value: "all" },
        ],
      },
    },
    environment: { X: "1=2" },
    limits: { mem: { value: 1024 } },
  });
});

test("a task without an image accepts only environment variables, limits and volumes", () => {
  const flags = parseFlags("-e", "PATH", "--memory-limit", "64", "-v", "/a:b");
  expect(validateContainerFlags(flags)).toBeNull();
  expect(toContainerFields(flags)).toEqual({
    container: { volumes: [{ container_path: "b", host_path: "/a", mode: "RW" }] },
    environment: { PATH: process.env.PATH },
    limits: { mem: { value: 64 } },
  });
  expect(validateContainerFlags(parseFlags("--workdir", "/tmp"))).toContain("--workdir");
  expect(validateContainerFlags(parseFlags("--privileged"))).toContain("--image");
});

test.each([
  [["-v", "./data:/b"], "/path/on/the/agent"],
  [["--cap-add", "FLY"], "NET_ADMIN"],
  [["-e", "NO_SUCH_VARIABLE_HERE"], "NO_SUCH_VARIABLE_HERE"],
  [["--memory-limit", "1k"], "512m"],
  [["-w", "tmp"], "absolute"],
])("rejects %s and states the expected format", (args, expected) => {
  expect(() => parseFlags(...args)).toThrow(expected);
});

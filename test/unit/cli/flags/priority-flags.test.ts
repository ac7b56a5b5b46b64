// The values of `--min-healthy`, and the upgrade strategy that they produce.
import { expect, test } from "vitest";
import { minHealthySetting } from "../../../../src/cli/flags/priority-flags.ts";
import { withMinHealthy } from "../../../../src/frameworks/services/definitions/normalization/defaults.ts";

test.each(["0.5", ".5", "50%", " 50 % "])("%j is half of the instances", (text) => {
  expect(minHealthySetting.parse(text)).toBe(0.5);
});

test.each(["", "2", "101%", "-0.5", "half"])("%j is rejected", (text) => {
  expect(() => minHealthySetting.parse(text)).toThrow("Expected a share from 0 to 1");
});

test("a service with a writable volume still gets no surge", () => {
  const volumes = [{ name: "data", containerPath: "/data", mode: "RW" } as const];
  expect(withMinHealthy({ id: "db", container: { type: "MESOS", volumes } }, 0).upgradeStrategy).toEqual({
    minimumHealthCapacity: 0,
    maximumOverCapacity: 0,
  });
});

// The command and container flags of `tepui service run` and `tepui job run`.

import { expect, test } from "vitest";
import type { ScheduleView } from "../../../../src/cli/client/jobs.ts";
import { jobCommand } from "../../../../src/cli/commands/job/job.ts";
import { toJobDefinition } from "../../../../src/cli/commands/job/run.ts";
import { toWorkloadFields } from "../../../../src/cli/flags/workload-flags.ts";

const flags = { cpus: 1, mem: 32 };

test("a single argument is a shell command line, or an argument of the entrypoint", () => {
  expect(toWorkloadFields(["echo $HOME"], flags)).toEqual({ ...flags, cmd: "echo $HOME" });
  expect(toWorkloadFields(["echo", "a b"], flags)).toEqual({ ...flags, args: ["echo", "a b"] });
  expect(toWorkloadFields(["a b"], { ...flags, image: "app", entrypoint: "/bin/echo" })).toEqual({
    ...flags,
    args: ["a b"],
  });
  expect(toWorkloadFields([], { ...flags, image: "app" })).toEqual(flags);
});

test("a job rejects container flags that it does not support", () => {
  const run = jobCommand().commands.find((command) => command.name() === "run");
  const names = run?.options.map(({ long }) => long);
  expect(names).toContain("--workdir");
  expect(names).not.toContain("--hostname");
  expect(names).not.toContain("--memory-limit");
});

test("a redefined job keeps its schedules unless new ones are set", () => {
  const runFlags = { ...flags, master: [], instances: 1, priority: 0, timezone: "UTC" };
  const schedules = [{ id: "default", cron: "0 3 * * *", timezone: "UTC", enabled: true }] as ScheduleView[];
  expect(toJobDefinition("a", ["true"], runFlags, { schedules })).toMatchObject({
    schedules,
    run: { cmd: "true" },
  });
  const other = toJobDefinition("a", ["true"], { ...runFlags, cron: "0 4 * * *" }, { schedules });
  expect(other.schedules).toEqual([{ id: "default", cron: "0 4 * * *", timezone: "UTC" }]);
  expect(
    toJobDefinition("a", ["true"], { ...runFlags, after: ["b"] }, { schedules }).schedules,
  ).toBeUndefined();
});

test("the flags of a gang become fields of the job", () => {
  const common = { ...flags, master: [], instances: 4, priority: 0, timezone: "UTC", namespace: "lab" };
  const gang = { gang: true, colocateBy: "rack", untilRank0: true, backfill: true };
  const container = { image: "torch", shmSize: "2G", env: ["A=b"], envSecret: [["TOKEN", "hub"]] } as const;
  expect(toJobDefinition("a", [], { ...common, ...gang, ...container, gracePeriod: 60 }).run).toMatchObject({
    ...gang,
    taskKillGracePeriodSeconds: 60,
    docker: { parameters: [{ key: "shm-size", value: "2G" }] },
    env: { A: "b", TOKEN: { secret: "TOKEN" } },
    secrets: { TOKEN: { source: "lab/hub" } },
  });
});

test("--ulimit works with and without an image", () => {
  const common = { ...flags, master: [], instances: 1, priority: 0, timezone: "UTC", ulimit: ["memlock=-1"] };
  expect(toJobDefinition("a", ["true"], common).run).toMatchObject({ ulimits: ["memlock=-1"] });
  const { run } = toJobDefinition("a", [], { ...common, image: "torch" });
  expect(run).toMatchObject({ docker: { parameters: [{ key: "ulimit", value: "memlock=-1" }] } });
  expect(run).not.toHaveProperty("ulimits");
});

test.each([
  [0, { inactiveAfterSeconds: 0 }],
  ["never", "disabled"],
] as const)("--unreachable-timeout %s sets a job's strategy", (unreachableTimeout, unreachableStrategy) => {
  const all = { ...flags, master: [], instances: 1, priority: 0, timezone: "UTC", unreachableTimeout };
  expect(toJobDefinition("a", ["true"], all).run).toMatchObject({ unreachableStrategy });
});

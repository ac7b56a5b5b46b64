// The notices about retained named volumes, unchanged services that are down, and a repeated --network.
import { Command } from "commander";
import { expect, onTestFinished, test, vi } from "vitest";
import type { ServicesClient } from "../../../../src/cli/client/services.ts";
import { addRun as addJobRun } from "../../../../src/cli/commands/job/run.ts";
import { healthNotices } from "../../../../src/cli/commands/service/health-notices.ts";
import { addRun } from "../../../../src/cli/commands/service/run.ts";
import { namedVolumeNotices } from "../../../../src/cli/commands/service/volumes.ts";
import { runCommand } from "../../../../src/cli/commands/task/run.ts";
import type { DiagnosisReport } from "../../../../src/explain/causes/format.ts";
import { defaultSettings } from "../../../../src/frameworks/services/definitions/index.ts";
import { unchangedSpecs } from "../../../../src/host/definitions/service-plan.ts";
import { Requests } from "../../frameworks/services/definitions/samples.ts";

const requests = new Requests();
for (const [id, name] of [
  ["/acme/db", "data"],
  ["/acme/backup", "data"],
  ["/other/db", "logs"],
]) {
  requests.post({
    id,
    cmd: "sleep 9",
    container: { type: "MESOS", volumes: [{ name, containerPath: "d" }] },
  });
}

test("names the volumes that no remaining service mounts", () => {
  expect(namedVolumeNotices(requests.desired, ["/acme"])).toEqual([
    "retained named volume acme/data; to delete it and its data, run: tepui volume rm acme/data",
  ]);
  expect(namedVolumeNotices(requests.desired, ["/acme/db"])).toEqual([]);
});

test("reports an unchanged service of the applied group only while it is down", async () => {
  const specs = unchangedSpecs({
    resolved: [{ kind: "group", body: { id: "acme", apps: [{ id: "db" }, { id: "backup" }] }, place: "f" }],
    current: { desired: requests.desired, settings: defaultSettings },
    preview: { changes: [{ id: "/acme/backup", kind: "changed", fields: [] }], ignored: [] },
  });
  const notices = (tasks: readonly object[], diagnoses: readonly object[] = []) => {
    const client = {
      get: async () => ({ app: { id: "/acme/db", instances: 1, tasks } }),
    } as unknown as ServicesClient;
    return healthNotices(client, specs, diagnoses as readonly DiagnosisReport[]);
  };
  const text =
    "/acme/db is unchanged but not healthy (0 of 1 instances ready); see tepui why /acme/db, or restart it with tepui service restart /acme/db";
  const running = [{ state: "TASK_RUNNING", version: "9999" }];
  const absent = { kind: "service", name: "/acme/db", running: 0, causes: [{ kind: "agent-unreachable" }] };
  expect(await notices([])).toEqual([{ text, isDown: false }]);
  expect(await notices(running, [absent])).toEqual([{ text, isDown: true }]);
  expect(await notices(running)).toEqual([]);
});

test.each([
  ["service run", addRun],
  ["job run", addJobRun],
  ["run", (parent: Command) => parent.addCommand(runCommand())],
])("tepui %s warns that only the last --network applies", (_, add) => {
  const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  const parent = new Command();
  add(parent);
  const [command] = parent.commands;
  command?.parseOptions(["--network", "backend", "--network", "cluster"]);
  expect(command?.opts().network).toBe("cluster");
  expect(write.mock.calls).toEqual([[expect.stringContaining("ignoring --network backend")]]);
});

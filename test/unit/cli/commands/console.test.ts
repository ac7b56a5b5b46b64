// The task of `tepui app run` has its service's environment, and nothing that would bring it traffic or a second writer.
import { expect, test } from "vitest";
import { consoleTask } from "../../../../src/cli/commands/app/console-task.ts";
import { taskInfo } from "../../../../src/frameworks/sdk/tasks/task-request.ts";
import type { AppDefinition } from "../../../../src/frameworks/services/definitions/types.ts";
import { Requests } from "../../frameworks/services/definitions/samples.ts";

const DIGEST = `sha256:${"a".repeat(64)}`;
const OFFER = { id: { value: "o" }, framework_id: { value: "f" }, agent_id: { value: "a" }, hostname: "a" };

test.each(["DOCKER", "MESOS"])("the console of an app of type %s", (type) => {
  const requests = new Requests({ features: new Set(["secrets"]) });
  const rejection = requests.post({
    id: "/shop/pr-7/web",
    container: {
      type,
      docker: { image: "web:1" },
      portMappings: [{ containerPort: 80, hostPort: 80, labels: { VIP_0: "/web:80" } }],
      volumes: [
        { name: "data", containerPath: "/data" },
        { secret: "key", containerPath: "key" },
      ],
    },
    networks: [{ name: "cluster", labels: { "tepui.service": "api", "tepui.alias": "primary" } }],
    labels: { TEPUI_TOP_GROUP: "/shop/pr-7" },
    constraints: [["arch", "IS", "arm"]],
    env: { A: "a", B: "b", KEY: { secret: "key" }, NEW: { secret: "new" } },
    secrets: { key: { source: "/shop/key" }, new: { source: "shop/new" } },
  });
  expect(rejection).toBeUndefined();
  const app = requests.desired.specs.get("/shop/pr-7/web")?.definition as AppDefinition;
  const pins = { imageDigests: { "web:1": DIGEST }, secretVersions: { "shop/key": 12 } };
  const given = { id: "c", cpus: 1, mem: 32, command: "sh", image: "web:1", environment: { B: "own" } };
  const request = consoleTask({ ...app, ...pins }, { ...given, network: "bridge" });
  const task = taskInfo("c", request, OFFER);

  const pinned = { type: "REFERENCE", reference: { name: "secret-version:shop/key@12" } };
  expect(task.command?.environment?.variables).toMatchObject([
    { name: "A", value: "a" },
    { name: "B", value: "own" },
    { name: "KEY", secret: pinned },
    { name: "NEW", secret: { reference: { name: "secret:shop/new" } } },
  ]);
  expect(task.container?.volumes).toMatchObject([{ container_path: "key", source: { secret: pinned } }]);
  const labels = ["tepui.scope", "tepui.top-scope"].map((key) => ({ key, value: "pr-7.shop" }));
  expect(task.container?.network_infos).toEqual([{ name: "cluster", labels: { labels } }]);
  expect(JSON.stringify(task).match(/web:1[^"]*/g)).toSatisfy((names: string[]) =>
    names.every((name) => name === `web:1@${DIGEST}`),
  );
  expect(JSON.stringify(task)).not.toMatch(/port|VIP|bridge/);
  expect(request.constraints).toEqual([{ attribute: "arch", equals: "arm" }]);
});

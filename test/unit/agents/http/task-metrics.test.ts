// A member scrapes the usage of the team's tasks on an agent, and of no others.
// Guards: access.
import { expect, onTestFinished, test, vi } from "vitest";
import { DEFAULT_WORKLOAD_POLICY } from "../../../../src/access/workload-policy.ts";
import { startAgentHttp } from "../../../../src/agents/http/server.ts";
import { METRICS_TASKS_MAX } from "../../../../src/contract/metrics/limits.ts";
import { silentLogger } from "../../../../src/kernel/ports.ts";
import { seriesIn } from "../../../support/series.ts";
import { sendRequest } from "../../api/support/client.ts";
import { commandTask, framework, Rig } from "../rig/rig.ts";

// The rig is slow to launch a thousand tasks.
vi.mock("../../../../src/contract/metrics/limits.ts", () => ({
  METRICS_TASKS_MAX: 5,
  METRICS_TASKS_IN_FLIGHT_MAX: 2,
}));

const POLICY = { ...DEFAULT_WORKLOAD_POLICY, root: "all", plainProcesses: true, hostNetwork: true } as const;

/** Returns a function that scrapes as a viewer of the namespace. */
async function serve(tasks: readonly (readonly [role: string, framework: string, id: string])[]) {
  const rig = new Rig();
  const agent = await rig.startAgent();
  for (const namespace of ["shop", "shop2"]) rig.master.send({ kind: "policy", namespace, policy: POLICY });
  for (const [role, name, id] of tasks) {
    const task = commandTask(id, "sleep 9");
    const resources = (task.resources ?? []).map((each) => ({ ...each, allocation_info: { role } }));
    const info = {
      ...framework,
      name,
      id: { value: name.replaceAll(/\W/g, "") },
      roles: ["shop", "shop2", "*"],
    };
    rig.master.send({ kind: "run", framework: info, task: { ...task, resources } });
  }
  await rig.clock.advance(100);
  vi.spyOn(agent, "usage").mockResolvedValue({
    timestamp: 0,
    cpus_user_time_secs: 2,
    cpus_system_time_secs: 1,
  });
  let namespace = "";
  const http = await startAgentHttp({
    agent,
    version: "0.1.0",
    logger: silentLogger,
    host: "127.0.0.1",
    port: 0,
    workDirectory: "/tmp",
    access: {
      requiresAuthentication: { readonly: true, readwrite: true, executor: true },
      admit(_credential, _isRequired, _worksWithoutMasters, isScrape) {
        expect(isScrape).toBe(true);
        return {
          isAccepted: true,
          principal: { name: "kim", role: "member", memberships: [{ namespace, role: "viewer" }] },
        };
      },
      acls: () => null,
    },
  });
  onTestFinished(() => http.close());
  return async (name: string) => {
    namespace = name;
    return (await sendRequest(http.port, { path: "/tepui/v1/agent/task-metrics" })).text;
  };
}

test("a member gets only the team's tasks, of every framework", async () => {
  const instance = "instance-00000000-0000-4000-8000-000000000000._app.1";
  const scrape = await serve([
    ["shop", "marathon", `shop_web.${instance}`],
    ["shop", "docker", "db"],
    ["shop/batch", 'a"} 1\nforged{b="\\', "own"],
    ["shop2", "marathon", `shop2_hush.${instance}`],
    ["shop2", "docker", "hush"],
    ["shop2", "spark", "hush"],
    ["*", "docker", "hush-outside"],
  ]);
  const text = await scrape("shop");
  expect(text).not.toMatch(/hush|shop2|namespace=""|^forged/m);
  for (const name of ["/shop/web", "/shop/db", String.raw`a\"} 1\nforged{b=\"\\`])
    expect(seriesIn(text, name), name).toMatchObject({
      task_cpu_seconds_total: 3,
      task_cpu_request_cores: 0.5,
      task_memory_request_bytes: 64 * 2 ** 20,
    });
  expect((await scrape("shop2")).match(/^tepui_task_cpu_seconds_total\{namespace="shop2"/gm)).toHaveLength(3);
  expect(await scrape("lab")).not.toMatch(/^tepui/m);
});

test("counts the tasks above the limit", async () => {
  const scrape = await serve(
    Array.from({ length: METRICS_TASKS_MAX + 2 }, (_, n) => ["shop", "spark", `t${n}`]),
  );
  const text = await scrape("shop");
  expect(text.match(/^tepui_task_cpu_seconds_total/gm)).toHaveLength(METRICS_TASKS_MAX);
  expect(text).toContain('tepui_tasks_omitted{namespace="shop"} 2\n');
});

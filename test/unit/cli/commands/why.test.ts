// Runs `tepui why` against a stub master that diagnoses the records of a services store.

import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import { inflateValue } from "../../../../src/api/store/inflate.ts";
import { whyCommand } from "../../../../src/cli/commands/explain/why.ts";
import { captureOutput } from "../../../../src/cli/output/terminal.ts";
import { diagnoseByName } from "../../../../src/history/index.ts";
import { FORMAT_VERSION } from "../../../../src/state/format.ts";
import { completeRecord } from "../../../records/complete.ts";
import { app, VERSION } from "../../frameworks/services/placement/samples.ts";
import { Cluster, scalars } from "../../state/support/cluster.ts";

const NO_NETWORK = "Failed to launch container: Network 'backend' does not exist";

function clusterWith(records: (agentId: string) => object) {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  const agentId = cluster.agent(scalars({ cpus: 2, mem: 4096 }));
  const put = Object.entries(records(agentId)).map(([key, value]) => ({
    key,
    value: JSON.stringify(completeRecord(key, value)),
  }));
  cluster.do({ kind: "change-store", store: { owner: "", name: "marathon" }, expect: [], put, deleted: [] });
  return { cluster, agentId };
}

function service(id: string, labels = {}) {
  return { [`wanted/${id}`]: VERSION, [`spec/${id}@${VERSION}`]: app({ id, labels }) };
}

/** A service with one instance, which has failed three times if there is a message. */
function placed(specId: string, agentId: string, condition: string, message?: string) {
  const id = `${specId.slice(1).replace("/", "_")}.instance-1`;
  const place = { agentId, host: "one", attributes: [], volumes: [] };
  const common = { specId, specVersion: VERSION };
  const failure = { ...common, ...place, taskId: `${id}._app.3`, state: "TASK_FAILED", message };
  return {
    ...service(specId),
    [`instance/${id}`]: { ...common, id, condition, goal: "Running", place, tasks: {} },
    ...(message === undefined ? {} : { [`failure/${specId}`]: { ...failure, streak: { count: 3 } } }),
  };
}

async function why({ cluster }: { readonly cluster: Cluster }, subject: string): Promise<string> {
  const server = createServer((request, response) => {
    const { pathname, searchParams } = new URL(request.url ?? "", "http://master");
    if (pathname === "/tepui/v1/status") response.end(JSON.stringify({ ready: true, members: [] }));
    else if (pathname === "/metrics") response.end("tepui_agent_removals_delayed 4\n");
    else if (pathname === "/tepui/v1/history/diagnoses")
      response.end(
        JSON.stringify({
          diagnoses: diagnoseByName(cluster.state, searchParams.get("search") ?? "", inflateValue),
        }),
      );
    else response.writeHead(404).end("No framework, task or role");
  }).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const args = [subject, "--master", `127.0.0.1:${(server.address() as AddressInfo).port}`];
  return await captureOutput(async () => void (await whyCommand().parseAsync(args, { from: "user" })));
}

test.each([{}, { TEPUI_EVERY_AGENT: "true" }])(
  "names the unfinished dependency (labels %j)",
  async (labels) => {
    const steps = [["/acme/db", "/acme/cache"], ["/acme/proxy"]].map((ids) =>
      ids.map((specId) => ({ action: "ScaleApplication", specId })),
    );
    const world = clusterWith((agentId) => ({
      ...placed("/acme/db", agentId, "Scheduled", NO_NETWORK),
      ...placed("/acme/cache", agentId, "Running"),
      ...service("/acme/proxy", labels),
      "deployment/d": { steps, step: 0 },
    }));
    expect((await why(world, "acme/proxy")).split("\n").slice(1)).toEqual([
      "  waiting for a dependency: the deployment waits for /acme/db before it deploys this service",
      "",
    ]);
  },
);

test.each([
  ["Running", NO_NETWORK, "no problem found"],
  ["Staging", NO_NETWORK, "launch failed"],
  ["Running", "Command exited with status 3", "crash loop"],
])("diagnoses a %s instance after %j as %s", async (condition, message, expected) => {
  const world = clusterWith((agentId) => placed("/acme/priv", agentId, condition, message));
  expect(await why(world, "acme/priv")).toContain(expected);
});

test("diagnoses the services of a group", async () => {
  const world = clusterWith((agentId) => ({
    ...placed("/acme/db", agentId, "Scheduled", NO_NETWORK),
    ...placed("/acme/cache", agentId, "Running"),
    ...placed("/acme2/other", agentId, "Running"),
  }));
  const output = await why(world, "acme");
  expect(output).toContain("Service /acme/db: 0 of 1 running.\n  launch failed");
  expect(output).toContain("Service /acme/cache: 1 of 1 running, no problem found.");
  expect(output).not.toContain("other");
  await expect(why(world, "acm")).rejects.toThrow("No framework, task or role");
});

test("reports delayed agent removals for a service on a disconnected agent", async () => {
  const stderr = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => stderr.mockRestore());
  const world = clusterWith((agentId) => placed("/web", agentId, "Running"));
  await why(world, "web");
  expect(stderr).not.toHaveBeenCalled();
  world.cluster.do({ kind: "disconnect-agent", agentId: world.agentId, connectionId: "connection-1" });
  await why(world, "web");
  expect(stderr.mock.calls.join()).toContain("--agent-removal-rate-limit: 4");
});

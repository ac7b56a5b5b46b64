// `tepui service rollback` with the services process of 0.14, which has no route for it.
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { expect, onTestFinished, test, vi } from "vitest";
import { rollback } from "../../../../src/cli/commands/service/rollback.ts";

const [OLD, BAD, CURRENT] = [1, 2, 3].map((day) => `2026-01-0${day}T00:00:00.000Z`);

test.each([
  [[], `PUT /v2/apps/web?force=false {"version":"${OLD}"}`],
  [[{ id: "d1", affectedApps: ["/web"], affectedPods: [] }], "DELETE /v2/deployments/d1 "],
])("with the deployments %j, it sends %s", async (deployments, expected) => {
  const responses: Record<string, object> = {
    "/ping": {},
    "/v2/apps/web": { app: { id: "/web", version: CURRENT, labels: {} } },
    "/v2/deployments": deployments,
    "/v2/apps/web/versions?healthy=true": { versions: [CURRENT, OLD] },
    "/v2/apps/web/versions": { versions: [CURRENT, BAD, OLD] },
    [`/v2/apps/web/versions/${encodeURIComponent(OLD ?? "")}`]: {},
  };
  const changes: string[] = [];
  const server = createServer(async (request, response) => {
    const { method, url = "" } = request;
    const isChange = method === "PUT" || method === "DELETE";
    if (isChange) changes.push(`${method} ${url} ${await text(request)}`);
    const body = isChange ? { deploymentId: "d2", version: CURRENT } : responses[url];
    response.writeHead(body ? 200 : 500).end(JSON.stringify(body ?? { message: "URI not found" }));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const output = vi.spyOn(process.stdout, "write").mockReturnValue(true);
  onTestFinished(() => {
    output.mockRestore();
    server.close();
  });
  const services = [`127.0.0.1:${(server.address() as AddressInfo).port}`];
  await rollback("web", { master: [], services, detach: true });
  expect(changes).toEqual([expected]);
});

// The requests with which a node and the framework give a pod the condition `DisruptionTarget`.
import { expect, test, vi } from "vitest";
import { KubernetesClient } from "../../../../../src/frameworks/kubernetes/client/client.ts";
import type { Pod } from "../../../../../src/frameworks/kubernetes/client/types.ts";
import { removePod } from "../../../../../src/frameworks/kubernetes/driver/actions.ts";
import { createPodApi } from "../../../../../src/frameworks/kubernetes/node/pod-api.ts";
import { VirtualClock } from "../../../agents/rig/virtual-clock.ts";

const metadata = { namespace: "shop", name: "web-0", uid: "u1", resourceVersion: "7" };
const POD: Pod = { metadata, spec: { containers: [] }, status: { phase: "Running" } };
const TARGET = { type: "DisruptionTarget", status: "True" };

async function bodiesOf(send: (client: KubernetesClient) => Promise<void>): Promise<readonly unknown[]> {
  const client = new KubernetesClient({
    servers: () => [],
    credentials: () => ({ ca: "", cert: "", key: "" }),
  });
  const request = vi.spyOn(client, "request").mockResolvedValue({});
  await send(client);
  return request.mock.calls.map(([, , options]) => options?.body);
}

test("a node's condition has a transition time, without which Kubernetes would reset it at once", async () => {
  const clock = new VirtualClock();
  const cause = { reason: "TaskKilled", message: "killed" } as const;
  const conditions = [{ ...TARGET, ...cause, lastTransitionTime: new Date(clock.wallMs()).toISOString() }];
  expect(await bodiesOf((client) => createPodApi(client, "a", clock).markDisrupted(metadata, cause))).toEqual(
    [{ metadata: { uid: "u1" }, status: { conditions } }],
  );
});

test("the pod of a lost node gets the condition before it is deleted, unless it has an earlier cause", async () => {
  expect(await bodiesOf((client) => removePod(client, POD, 0))).toMatchObject([
    { status: { phase: "Failed", conditions: [{ ...TARGET, reason: "NodeLost" }] } },
    { gracePeriodSeconds: 0 },
  ]);
  const evicted: Pod = {
    ...POD,
    metadata: { ...metadata, deletionTimestamp: "2026-01-01T00:00:00Z" },
    status: { phase: "Running", conditions: [{ ...TARGET, reason: "NodeStopped" }] },
  };
  const [patch] = await bodiesOf((client) => removePod(client, evicted, 0));
  expect(patch).toHaveProperty("status.phase", "Failed");
  expect(patch).not.toHaveProperty("status.conditions");
});

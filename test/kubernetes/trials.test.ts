// A pod waits for a reason that Tepui cannot see in offers, so Tepui starts nodes until kube-scheduler accepts one.
// Guards: nothing.
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { CREATE, type KubernetesSite, startKubernetesSite } from "./cluster.ts";
import { WAIT, WAIT_MS } from "./timeouts.ts";

const POLL = { timeout: WAIT_MS, interval: 1_000 };
const DONGLE = { "example.com/dongle": "1" };

let site: KubernetesSite;

const nodes = async () =>
  (await site.run("kubectl get nodes -o jsonpath={.items[*].metadata.name}")).split(" ").filter(Boolean);

beforeAll(async () => {
  site = await startKubernetesSite({ masters: 1, agents: 2 });
  await site.run(CREATE);
});

afterAll(() => site?.destroy());

test("a pod runs on the second node, whose device the first one lacks", async () => {
  const containers = [{ name: "sign", image: "pause", resources: { limits: DONGLE } }];
  const pod = JSON.stringify({
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name: "sign" },
    spec: { containers },
  });
  // The first pod needs the namespace's service account.
  await vi.waitFor(() => site.run(`echo '${pod}' | kubectl create -f -`), POLL);
  await expect.poll(nodes, POLL).toHaveLength(1);
  const [first] = await nodes();
  const other = async () => (await nodes()).find((name) => name !== first);
  await expect.poll(other, POLL).toBeDefined();
  const second = await other();

  // As a device plugin does.
  const status = JSON.stringify({ status: { capacity: DONGLE, allocatable: DONGLE } });
  await site.run(`kubectl patch node ${second} --subresource status -p '${status}'
    kubectl wait --for=condition=Ready pod/sign ${WAIT}`);
  expect(await site.run("kubectl get pod sign -o jsonpath={.spec.nodeName}")).toBe(second);
});

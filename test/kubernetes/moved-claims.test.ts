// A StatefulSet's claim follows its named volume through a drain.
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { CREATE, type KubernetesSite, startKubernetesSite } from "./cluster.ts";

const CONTAINER = {
  name: "db",
  image: "busybox",
  command: ["sh", "-c", "echo started >> /data/log; trap exit TERM; sleep 1d & wait"],
  volumeMounts: [{ name: "data", mountPath: "/data" }],
};
const CLAIM = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "10Mi" } } };
const STATEFUL_SET = {
  apiVersion: "apps/v1",
  kind: "StatefulSet",
  metadata: { name: "db" },
  spec: {
    selector: { matchLabels: { app: "db" } },
    template: { metadata: { labels: { app: "db" } }, spec: { containers: [CONTAINER] } },
    volumeClaimTemplates: [{ metadata: { name: "data" }, spec: CLAIM }],
  },
};
const POLL = { timeout: 90_000, interval: 1_000 };

let site: KubernetesSite;

vi.setConfig({ testTimeout: 280_000 });

beforeAll(async () => {
  site = await startKubernetesSite();
});

afterAll(() => site?.destroy());

test("the pod starts on the volume's new agent, with its data and its claim", async () => {
  await site.run(`${CREATE}; echo '${JSON.stringify(STATEFUL_SET)}' | kubectl apply -f -`);
  const log = () => site.run("kubectl exec db-0 -- cat /data/log");
  const node = () => site.run("kubectl get pod db-0 -o jsonpath={.spec.nodeName}");
  const claim = () => site.run("kubectl get pvc data-db-0 -o jsonpath='{.metadata.uid} {.status.phase}'");
  await expect.poll(log, POLL).toBe("started\n");
  const [source, before] = [await node(), await claim()];
  await site.workstation.run(`tepui agents drain ${source}`, { env: site.admin });
  await expect.poll(log, POLL).toBe("started\nstarted\n");
  expect(await node()).not.toBe(source);
  expect(await claim()).toBe(before);

  // As if the framework had failed between deleting the PersistentVolume and creating it again.
  await site.run(`volume=$(kubectl get pv -o name); kubectl delete $volume --wait=false
    kubectl patch $volume -p '{"metadata": {"finalizers": null}}'`);
  await expect.poll(() => site.run("kubectl get pv"), POLL).toMatch(/Retain +Bound/);
});

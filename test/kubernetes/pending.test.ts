// Every pod runs or has a reason, although no node runs at first. The tests run in order.
// Guards: nothing.
import { afterAll, beforeAll, beforeEach, expect, test, vi } from "vitest";
import { CREATE, type KubernetesSite, startKubernetesSite } from "./cluster.ts";
import { WAIT, WAIT_MS } from "./timeouts.ts";

const POLL = { timeout: WAIT_MS, interval: 1_000 };
const DIAGNOSE =
  "tepui kubernetes show dev; tepui queue; kubectl get nodes,pods,pv,pvc -o wide; kubectl events | tail -20";
const STORAGE = { storageClassName: "local", accessModes: ["ReadWriteOnce"] };

let site: KubernetesSite;

const run = (script: string) => site.run(script);
const why = (pod: string) => run(`tepui why default/${pod} || true`);
const create = (...items: readonly object[]) =>
  run(`echo '${JSON.stringify({ apiVersion: "v1", kind: "List", items })}' | kubectl create -f -`);
const object = (kind: string, name: string, spec: object) => ({
  apiVersion: "v1",
  kind,
  metadata: { name },
  spec,
});
const pod = (name: string, spec: object) =>
  object("Pod", name, { containers: [{ name, image: "pause" }], ...spec });

function workload(kind: string, app: string, cpu: string, more: object = {}) {
  const containers = [{ name: app, image: "pause", resources: { requests: { cpu } } }];
  const template = { metadata: { labels: { app } }, spec: { containers } };
  return {
    ...object(kind, app, { selector: { matchLabels: { app } }, template, ...more }),
    apiVersion: "apps/v1",
  };
}

beforeAll(async () => {
  site = await startKubernetesSite({ masters: 1 });
  await run(CREATE);
});

beforeEach(({ onTestFailed }) =>
  onTestFailed(async () => void process.stderr.write(await run(`set +e; (${DIAGNOSE}) 2>&1; true`))),
);

afterAll(() => site?.destroy());

test("a gated pod and one without its claim have reasons, and start no node", async () => {
  const volumes = [{ name: "data", persistentVolumeClaim: { claimName: "data" } }];
  // The first pod needs the namespace's service account.
  await vi.waitFor(() => create(pod("gated", { schedulingGates: [{ name: "example.com/quota" }] })), POLL);
  await create(workload("DaemonSet", "logs", "800m"), pod("db", { volumes }));
  await expect.poll(() => why("db"), POLL).toMatch(/^default.db is waiting: its claim data does not exist/);
  expect(await why("db")).toMatch(/Last change: \S*dev Kubernetes created by /);
  expect(await run("tepui queue")).toMatch(/default.gated +kubernetes .*scheduling gates.*example.com.quota/);
  expect(await run("tepui kubernetes show dev")).toContain("0 running, 2 waiting");
  expect(await run("kubectl get nodes -o name")).toBe("");
});

test("a local volume starts the node of its agent, and no other", async () => {
  const nodeSelectorTerms = [
    { matchExpressions: [{ key: "kubernetes.io/hostname", operator: "In", values: ["host-3"] }] },
  ];
  await site.servers[2]?.run("mkdir -p /var/lib/tepui/local-volume");
  await create(
    {
      ...object("StorageClass", "local", {}),
      spec: undefined,
      apiVersion: "storage.k8s.io/v1",
      provisioner: "kubernetes.io/no-provisioner",
      volumeBindingMode: "WaitForFirstConsumer",
    },
    object("PersistentVolume", "disk", {
      ...STORAGE,
      capacity: { storage: "1Mi" },
      local: { path: "/var/lib/tepui/local-volume" },
      nodeAffinity: { required: { nodeSelectorTerms } },
    }),
    object("PersistentVolumeClaim", "data", { ...STORAGE, resources: { requests: { storage: "1Mi" } } }),
  );
  await run(`kubectl wait --for=condition=Ready pod/db ${WAIT}`);
  expect(await run("kubectl get nodes -o name")).toBe("node/host-3\n");
});

test("a DaemonSet comes first on the nodes that a Deployment fills, and the other pods are in the queue", async () => {
  await create(workload("Deployment", "web", "500m", { replicas: 18 }));
  await expect.poll(() => run("kubectl get ds logs -o jsonpath={.status.numberReady}"), POLL).toBe("3");
  await expect.poll(() => run("tepui queue"), POLL).toMatch(/^\d+ +default.web-\S+ +kubernetes +1 +cpus:/m);
});

test("kube-scheduler's own reason is shown, also after a restart", async () => {
  const resources = { limits: { "example.com/fpga": 1 } };
  for (const server of site.masters) {
    await site.stop(server, "services");
    await site.start(server, "services");
  }
  await expect.poll(() => run("kubectl get --raw /readyz"), POLL).toBe("ok");
  const fpga = pod("fpga", { containers: [{ name: "fpga", image: "pause", resources }] });
  await vi.waitFor(() => run("kubectl get pod fpga").catch(() => create(fpga)), POLL);
  await expect
    .poll(() => why("fpga"), POLL)
    .toMatch(/^default.fpga is waiting: .*Insufficient example.com.fpga/);
  expect(await why("fpga")).not.toMatch(/preemption:|deallocate/);
});

test("the task of a short pod has its exit code and its peak memory", async () => {
  const command = ["sh", "-c", "dd if=/dev/zero of=/dev/null bs=20M count=1; exit 3"];
  const containers = [{ name: "short", image: "busybox", command }];
  await vi.waitFor(() => create(pod("short", { containers, restartPolicy: "Never" })), POLL);
  await expect.poll(() => run("tepui ps -a short"), POLL).toMatch(/ failed .+ 3 +2\d(\.\d)? MB/);
});

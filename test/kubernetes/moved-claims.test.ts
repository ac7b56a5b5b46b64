// A StatefulSet's claim follows its named volume through a drain.
// Guards: data.
import { afterAll, beforeAll, expect, test } from "vitest";
import { assertDefined } from "../../src/kernel/assert.ts";
import { CREATE, type KubernetesSite, startKubernetesSite } from "./cluster.ts";
import { WAIT, WAIT_MS } from "./timeouts.ts";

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
const POLL = { timeout: WAIT_MS, interval: 1_000 };

let site: KubernetesSite;

beforeAll(async () => {
  site = await startKubernetesSite({ masters: 1 });
  await site.run(CREATE);
});

afterAll(() => site?.destroy());

test("the pod starts on the volume's new agent, with its data and its claim", async () => {
  await site.run(`echo '${JSON.stringify(STATEFUL_SET)}' | kubectl apply -f -`);
  const log = () => site.run("kubectl exec db-0 -- cat /data/log");
  const node = () => site.run("kubectl get pod db-0 -o jsonpath={.spec.nodeName}");
  const claim = () => site.run("kubectl get pvc data-db-0 -o jsonpath='{.metadata.uid} {.status.phase}'");
  await expect.poll(log, POLL).toBe("started\n");
  const [source, before] = [await node(), await claim()];
  await site.run(`kubectl cordon ${source}; kubectl delete pod db-0`);
  const why = (pod: string) => site.run(`tepui why default/${pod} || true`);
  await expect.poll(() => why("db-0"), POLL).toContain(`can run only on ${source}, which is cordoned`);
  // Of the other two agents, the one with the taint would be the masters' first choice.
  const agents: { hostname: string }[] = JSON.parse(
    await site.workstation.run("tepui agents list --json", { env: site.admin }),
  );
  const [tainted, target] = agents.map(({ hostname }) => hostname).filter((name) => name !== source);
  await site.run(`kubectl run pinned --image pause --overrides '{"spec": {"nodeName": "${tainted}"}}'
    kubectl wait --for=condition=Ready pod/pinned ${WAIT}
    kubectl taint node ${tainted} gpu=yes:NoSchedule; kubectl uncordon ${source}`);
  await expect.poll(log, POLL).toBe("started\n".repeat(2));
  const machine = assertDefined(
    site.servers.find(({ hostname }) => hostname === target),
    "the target",
  );
  const hosts = "/etc/containerd/certs.d/docker.io/hosts.toml";
  const mirror = await machine.read(hosts);
  await machine.write(hosts, mirror.replaceAll(":5000", ":5001"));
  expect(await site.workstation.shell(`tepui agents drain ${source}`, { env: site.admin })).toMatchObject({
    code: 1,
    stderr: expect.stringContaining(`Agent ${target} cannot get an image: busybox`),
  });
  await machine.write(hosts, mirror);
  await site.workstation.run(`tepui agents drain ${source}`, { env: site.admin });
  await expect.poll(log, POLL).toBe("started\n".repeat(3));
  expect(await node()).toBe(target);
  expect(await site.run("kubectl events --for pvc/data-db-0")).toContain(`The volume has moved to ${target}`);
  expect(await claim()).toBe(before);

  // As if the framework had failed between deleting the PersistentVolume and creating it again.
  await site.run(`volume=$(kubectl get pv -o name); kubectl delete $volume --wait=false
    kubectl patch $volume -p '{"metadata": {"finalizers": null}}'`);
  await expect.poll(() => site.run("kubectl get pv"), POLL).toMatch(/Retain +Bound/);
});

test("a claim that is too large and a selector that nothing matches get their real reasons", async () => {
  const spec = { ...CLAIM, resources: { requests: { storage: "50Ti" } } };
  const claim = { apiVersion: "v1", kind: "PersistentVolumeClaim", metadata: { name: "huge" }, spec };
  const volumes = [{ name: "data", persistentVolumeClaim: { claimName: "huge" } }];
  await site.run(`echo '${JSON.stringify(claim)}' | kubectl create -f -
    kubectl run huge --image busybox --overrides '${JSON.stringify({ spec: { containers: [CONTAINER], volumes } })}'
    kubectl run picky --image pause --overrides '{"spec": {"nodeSelector": {"disk": "ssd"}}}'`);
  await expect
    .poll(() => site.run("tepui why default/picky || true"), POLL)
    .toMatch(/^default.picky is waiting: .*node selector/);
  const events = () => site.run("kubectl events --for pvc/huge");
  await expect.poll(events, POLL).toMatch(/ProvisioningFailed.* MB/);
  expect(await events()).not.toMatch(/<unknown>|volumeBindingMode/);
});

test("a pod with a claim keeps its place while a job array waits for it", async () => {
  const container = { ...CONTAINER, resources: { requests: { memory: "1100Mi" } } };
  const set = JSON.stringify(STATEFUL_SET)
    .replace(JSON.stringify(CONTAINER), JSON.stringify(container))
    .replaceAll('"db"', '"big"');
  await site.run(`echo '${set}' | kubectl apply -f -`);
  const log = () => site.run("kubectl exec big-0 -- cat /data/log");
  await expect.poll(log, POLL).toBe("started\n");
  await site.run("tepui job run array -d --cpus 0.01 --mem 1100 --instances 100 -- sleep 3600");
  await expect
    .poll(() => site.run("tepui queue array"), POLL)
    .toMatch(/no eligible agent has .+ memory free/);
  await site.run("kubectl delete pod big-0");
  await expect.poll(log, POLL).toBe("started\n".repeat(2));
});

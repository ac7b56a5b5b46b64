// Checks a Kubernetes node on cgroup v2, with Debian 13's containerd, under the packaged units.
import assert from "node:assert/strict";
import { dirname } from "node:path";
import { POD_MEM_LIMIT_MB_MIN } from "../../src/frameworks/kubernetes/core/limits.ts";
import { NODE_RESOURCES } from "../../src/frameworks/kubernetes/node/definition.ts";
import { PODS_HEADROOM_MB } from "../../src/frameworks/kubernetes/node/limits.ts";
import { AGENT, activeAgent, cgroupOf, request, sleeperPid, TEPUI, waitFor } from "./cluster.ts";
import { servicesReady } from "./first-boot.ts";
import type { Guest } from "./guest.ts";
import { describeHost, hostChanges } from "./host-state.ts";
import { KUBERNETES_LABEL } from "./image.ts";

const MB = 1024 * 1024;
const DISK = "/media/kubernetes";
/** containerd uses plain HTTP for a registry on loopback. */
const REGISTRY = "127.0.0.1:5000";
const KUBECONFIG = "KUBECONFIG=/root/kubeconfig";
const KUBECTL = `${KUBECONFIG} HOME=/root ${DISK}/bin/kubectl`;
const HOST_BEFORE = "/root/host-before.json";
const SLEEPERS = { web: 400_001, hungry: 400_002, client: 400_003, hog: 400_004 };
/** On the host's clock. On a busy host, the guest's clock advances only a few seconds per minute. */
const CLEANUP_TIMEOUT_MS = 15 * 60_000;
const WEB_MEMORY_MB = 64;
const HUNGRY_MEMORY_MB = 96;

export async function startRegistry(guest: Guest): Promise<void> {
  const storage = { filesystem: { rootdirectory: `${DISK}/images/data` } };
  await guest.run(
    `mount --mkdir --read-only LABEL=${KUBERNETES_LABEL} ${DISK}; cat > /root/registry.yml
    systemd-run --unit=registry ${DISK}/bin/docker-registry serve /root/registry.yml`,
    json({ version: 0.1, storage, http: { addr: REGISTRY } }),
  );
  await waitFor("the registry", () => guest.run(`curl --silent --fail http://${REGISTRY}/v2/`));
}

export async function checkCreate(guest: Guest): Promise<string> {
  await servicesReady(guest);
  await guest.run(`cat > ${HOST_BEFORE}`, json(await describeHost(guest)));
  const flags = `--bin-dir ${DISK}/bin --pause-image ${REGISTRY}/library/pause`;
  await guest.run(`${KUBECONFIG} ${TEPUI} kubernetes create dev ${flags}`);
  return JSON.parse(await guest.run(`${KUBECTL} get --raw /version`)).gitVersion;
}

export async function checkPodCgroup(guest: Guest): Promise<string> {
  const script = `echo hello > index.html; httpd -p 80; exec sleep ${SLEEPERS.web}`;
  await createPod(guest, "web", script, { cpu: "500m", memoryMb: WEB_MEMORY_MB });
  const pod = dirname(await cgroupOf(guest, await sleeperPid(guest, SLEEPERS.web)));
  const executor = await executorCgroup(guest);
  assert.match(executor, /^\/sys\/fs\/cgroup\/system\.slice\/tepui-agent\.service\//);
  assert.ok(pod.startsWith(`${executor}/`), `${pod} is not below ${executor}`);
  assert.equal(await readNumber(guest, `${pod}/memory.max`), WEB_MEMORY_MB * MB);
  // The kubelet converts 500m to 512 shares, and maps shares from [2, 262144] to weights in [1, 10000].
  assert.equal(await readNumber(guest, `${pod}/cpu.weight`), 20);
  return `${pod}, ${await guest.run("containerd --version | cut -d' ' -f1,3")}`;
}

export async function checkOomKill(guest: Guest): Promise<string> {
  const executor = await executorCgroup(guest);
  const limits = async () => ({
    memoryMb: (await readNumber(guest, `${executor}/memory.max`)) / MB,
    weight: await readNumber(guest, `${executor}/cpu.weight`),
  });
  const [before, processes] = [await limits(), await nodeProcesses(guest)];
  const script = `sleep ${SLEEPERS.hungry}; exec dd if=/dev/zero of=/dev/null bs=200M count=1`;
  await createPod(guest, "hungry", script, { cpu: "500m", memoryMb: HUNGRY_MEMORY_MB });
  const sleeper = await sleeperPid(guest, SLEEPERS.hungry);
  const during = await limits();
  assert.equal(during.memoryMb, before.memoryMb + HUNGRY_MEMORY_MB);
  assert.ok(during.weight > before.weight, `the executor's weight stayed at ${during.weight}`);

  await guest.run(`kill ${sleeper}`);
  assert.equal(await terminationReason(guest, "hungry"), "OOMKilled");
  await waitFor("the executor's limit to shrink", async () => (await limits()).memoryMb < during.memoryMb);
  assert.deepEqual(await limits(), before);
  assert.deepEqual(await nodeProcesses(guest), processes);
  return `${before.memoryMb} MB, ${during.memoryMb} MB with the pod, then ${before.memoryMb} MB`;
}

export async function checkMemoryVolume(guest: Guest): Promise<void> {
  const pods = `${await executorCgroup(guest)}/delegated/pods`;
  const limitMb = async (cgroup: string) => (await readNumber(guest, `${cgroup}/memory.max`)) / MB;
  const processes = await nodeProcesses(guest);
  assert.doesNotMatch(await cgroupOf(guest, await guest.run("pgrep --exact kubelet")), /\/pods(\/|$)/);
  // The volume is as large as the limit, so dd's buffer makes the pod reach the limit first.
  const script = `sleep ${SLEEPERS.hog}; exec dd if=/dev/zero of=/memory/file bs=32M count=64`;
  await createPod(guest, "hog", script, { cpu: "500m" });
  const sleeper = await sleeperPid(guest, SLEEPERS.hog);
  assert.equal(await limitMb(dirname(await cgroupOf(guest, sleeper))), POD_MEM_LIMIT_MB_MIN);
  assert.equal(await limitMb(pods), POD_MEM_LIMIT_MB_MIN + WEB_MEMORY_MB + PODS_HEADROOM_MB);

  await guest.run(`kill ${sleeper}`);
  assert.equal(await terminationReason(guest, "hog"), "OOMKilled");
  await waitFor(
    "the pods' limit to shrink",
    async () => (await limitMb(pods)) === WEB_MEMORY_MB + PODS_HEADROOM_MB,
  );
  const executor = await executorCgroup(guest);
  await waitFor(
    "the executor's limit to shrink",
    async () => (await limitMb(executor)) === NODE_RESOURCES.mem + WEB_MEMORY_MB,
  );
  assert.deepEqual(await nodeProcesses(guest), processes);
}

export async function checkServiceName(guest: Guest): Promise<void> {
  await guest.run(`${KUBECTL} expose pod web --port 8000 --target-port 80`);
  await runClient(guest);
}

export async function checkAgentRestart(guest: Guest): Promise<void> {
  const executor = await executorCgroup(guest);
  const describe = async () => ({
    processes: await nodeProcesses(guest),
    limits: await guest.run(`cd ${executor}; cat memory.max memory.oom.group cpu.weight`),
  });
  const before = await describe();
  await guest.run("systemctl daemon-reload; systemctl restart tepui-agent");
  await waitFor("the agent's API", () => request(guest, "GET", `${AGENT}/state`));
  await activeAgent(guest);
  // A new pod runs only if the node's executor has subscribed again.
  await runClient(guest);
  await waitFor("the client's task to end", async () => (await describe()).limits === before.limits);
  assert.deepEqual(await describe(), before);
}

export async function checkDelete(guest: Guest): Promise<void> {
  const before = JSON.parse(await guest.run(`cat ${HOST_BEFORE}`));
  await guest.run(`${KUBECONFIG} ${TEPUI} kubernetes delete dev`);
  const isUnchanged = async () => {
    assert.deepEqual(hostChanges(before, await describeHost(guest)), []);
    return true;
  };
  await waitFor("the host to be as before", isUnchanged, CLEANUP_TIMEOUT_MS);
}

/** Runs a pod until it has reached the Service `web` by its name, and deletes the pod. */
async function runClient(guest: Guest): Promise<void> {
  const fetchPage = "timeout 20 wget -qO- http://web.default.svc.cluster.local:8000/";
  const script = `until ${fetchPage} | grep -q hello; do sleep 2; done; exec sleep ${SLEEPERS.client}`;
  await createPod(guest, "client", script, { cpu: "100m", memoryMb: 32 });
  await sleeperPid(guest, SLEEPERS.client);
  await guest.run(`${KUBECTL} delete pod client`);
}

async function createPod(
  guest: Guest,
  name: string,
  script: string,
  { cpu, memoryMb }: { readonly cpu: string; readonly memoryMb?: number },
): Promise<void> {
  const container = {
    name,
    image: `${REGISTRY}/library/busybox`,
    command: ["sh", "-c", script],
    resources: { requests: { cpu }, limits: memoryMb === undefined ? {} : { memory: `${memoryMb}Mi` } },
    volumeMounts: [{ name: "memory", mountPath: "/memory" }],
  };
  const volumes = [{ name: "memory", emptyDir: { medium: "Memory" } }];
  const spec = { containers: [container], volumes, restartPolicy: "Never", terminationGracePeriodSeconds: 1 };
  const pod = { apiVersion: "v1", kind: "Pod", metadata: { name, labels: { name } }, spec };
  await guest.run(`${KUBECTL} create --validate=false --filename -`, json(pod));
}

function terminationReason(guest: Guest, pod: string): Promise<string> {
  const reason = "{.status.containerStatuses[0].state.terminated.reason}";
  return waitFor(
    `the pod ${pod} to end`,
    async () => (await guest.run(`${KUBECTL} get pod ${pod} -o 'jsonpath=${reason}'`)) || false,
  );
}

/** The cgroup that the agent created for the node's executor. It contains the delegated cgroup, where the kubelet runs. */
async function executorCgroup(guest: Guest): Promise<string> {
  const kubelet = await cgroupOf(guest, await guest.run("pgrep --exact kubelet"));
  return kubelet.replace(/\/delegated\/.*/, "");
}

/** The process IDs of Kubernetes' programs and of the pod `web`. */
async function nodeProcesses(guest: Guest): Promise<readonly string[]> {
  const programs = await guest.run(
    "pgrep --list-name --exact 'kubelet|kube-proxy|kube-apiserver|containerd'",
  );
  return [...programs.split("\n"), await sleeperPid(guest, SLEEPERS.web)];
}

async function readNumber(guest: Guest, path: string): Promise<number> {
  return Number(await guest.run(`cat ${path}`));
}

function json(value: unknown): Buffer {
  return Buffer.from(JSON.stringify(value));
}

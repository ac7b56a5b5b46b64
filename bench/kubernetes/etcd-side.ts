// The same Kubernetes without Tepui, on three etcd members with TLS. Its programs have the flags that Tepui gives them,
// but it has no extender and no admission policies.
import { generateKeyPairSync } from "node:crypto";
import { join } from "node:path";
import {
  apiServerArgs,
  configurationFiles,
  controllerManagerArgs,
  type Replica,
  schedulerArgs,
} from "../../src/frameworks/kubernetes/control-plane/programs.ts";
import type { ClusterSpec } from "../../src/frameworks/kubernetes/model.ts";
import { issueFiles, planFiles } from "../../src/frameworks/kubernetes/pki/executor-files.ts";
import { frameworkCredentials, type Pki } from "../../src/frameworks/kubernetes/pki/pki.ts";
import type { ExecutorKind } from "../../src/frameworks/kubernetes/protocol.ts";
import { createCa, issueCertificate } from "../../src/http/ca.ts";
import { assertDefined } from "../../src/kernel/assert.ts";
import type { Machine } from "../../test/machines/machine.ts";
import type { Site } from "../../test/machines/site.ts";
import { eventually } from "../../test/support/cluster.ts";
import { startPlainNode } from "./plain-node/start.ts";
import { metricOf, NODES, PAUSE_IMAGE, runClient, type Side } from "./side.ts";

const TIMEOUT_MS = 120_000;
const API_PORT = 6443;
export const ETCD = "/etc/etcd-bench";
const CONTROL_PLANE = "/etc/control-plane";
const NODE = "/etc/node";
export const SPEC: ClusterSpec = {
  name: "dev",
  role: "*",
  replicas: 1,
  programs: { downloads: {} },
  createdAt: 0,
  generation: 1,
  nodeIdleTimeoutMs: 0,
  serviceRange: "10.96.0.0/16",
  nodePortRange: "30000-30999",
  pauseImage: PAUSE_IMAGE,
};

/** @param site its machines must have Kubernetes' programs on their PATH */
export async function startEtcdSide(site: Site): Promise<Side> {
  const { servers } = site;
  const first = assertDefined(servers[0], "a server");
  const start = performance.now();
  const pki = await createPki();
  for (const server of servers) await startEtcd(server, servers, pki.clusterCa);
  await startControlPlane(first, servers, pki);
  const server = `${first.address}:${API_PORT}`;
  const endpoint = { server, credentials: await frameworkCredentials(pki, Date.now()) };
  for (const machine of servers.slice(0, NODES)) {
    await writeFiles(machine, NODE, await filesOf(machine, "node", pki));
    startPlainNode(site, machine, { pkiDir: NODE, apiServer: server });
  }
  await runClient(site, endpoint, { kind: "occupy-node" });
  return {
    name: "etcd",
    site,
    endpoint,
    direct: endpoint,
    firstPodSeconds: (performance.now() - start) / 1_000,
    async logBytes() {
      const text = await first.run(`${curlAs(ETCD, "member")} https://${first.address}:2379/metrics`);
      return metricOf(text, "etcd_disk_wal_write_bytes_total");
    },
  };
}

export async function createPki(): Promise<Pki> {
  const ca = await createCa("kubernetes", Date.now());
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2_048 });
  const serviceAccountKey = privateKey.export({ type: "pkcs8", format: "pem" }).toString();
  return {
    clusterCa: ca,
    gatewayCa: ca,
    frontProxyCa: await createCa("proxy", Date.now()),
    serviceAccountKey,
  };
}

export async function installEtcdCertificate(machine: Machine, ca: Pki["clusterCa"]): Promise<void> {
  const { hostname, address } = machine;
  const { cert, key } = await issueCertificate(ca, { name: hostname, hosts: [address], days: 1 }, Date.now());
  await writeFiles(machine, ETCD, { "ca.crt": ca.cert, "member.crt": cert, "member.key": key });
}

export async function startEtcd(
  machine: Machine,
  members: readonly Machine[],
  ca: Pki["clusterCa"],
  flags: readonly string[] = [],
): Promise<void> {
  const { hostname, address } = machine;
  await installEtcdCertificate(machine, ca);
  const [client, peer] = [`https://${address}:2379`, `https://${address}:2380`];
  machine.start("etcd", [
    ...["etcd", `--name=${hostname}`, "--data-dir=/var/lib/etcd-bench"],
    ...[`--listen-client-urls=${client}`, `--advertise-client-urls=${client}`],
    ...[`--listen-peer-urls=${peer}`, `--initial-advertise-peer-urls=${peer}`],
    `--initial-cluster=${members.map((each) => `${each.hostname}=https://${each.address}:2380`).join(",")}`,
    ...["--", "--peer-"].flatMap((prefix) => [
      ...[`${prefix}cert-file=${ETCD}/member.crt`, `${prefix}key-file=${ETCD}/member.key`],
      ...[`${prefix}trusted-ca-file=${ETCD}/ca.crt`, `${prefix}client-cert-auth`],
    ]),
    ...flags,
  ]);
}

async function startControlPlane(machine: Machine, members: readonly Machine[], pki: Pki): Promise<void> {
  const { address } = machine;
  const replica: Replica = {
    spec: SPEC,
    version: await machine.run("kube-apiserver --version | cut -d ' ' -f 2"),
    directory: CONTROL_PLANE,
    address,
    apiPort: API_PORT,
    extenderPort: 0,
    guardPort: 0,
  };
  const files = { ...(await filesOf(machine, "control-plane", pki)), ...configurationFiles(replica) };
  const { extenders: _extenders, ...scheduler } = JSON.parse(files["scheduler.json"] ?? "");
  await writeFiles(machine, CONTROL_PLANE, { ...files, "scheduler.json": JSON.stringify(scheduler) });
  const etcdServers = members.map((member) => `https://${member.address}:2379`);
  const configuration = {
    kind: "configure",
    revision: "",
    gateway: "",
    apiServers: [],
    files,
    etcdServers,
  } as const;
  machine.start("kube-apiserver", ["kube-apiserver", ...apiServerArgs(replica, configuration)]);
  const probe = `sleep 0.2; ${curlAs(CONTROL_PLANE, "scheduler")} https://${address}:${API_PORT}/readyz`;
  await eventually("the API server to be ready", () => machine.run(probe), TIMEOUT_MS);
  machine.start("kube-controller-manager", ["kube-controller-manager", ...controllerManagerArgs(replica)]);
  machine.start("kube-scheduler", ["kube-scheduler", ...schedulerArgs(replica)]);
}

async function filesOf({ hostname, address }: Machine, kind: ExecutorKind, pki: Pki) {
  const client = await frameworkCredentials(pki, Date.now());
  const spec = { ...SPEC, etcd: { servers: [], ...client } };
  return await issueFiles(planFiles(pki, spec, { kind, hostname }, [address]), Date.now());
}

async function writeFiles(machine: Machine, directory: string, files: Readonly<Record<string, string>>) {
  for (const [name, text] of Object.entries(files)) await machine.write(join(directory, name), text, 0o600);
}

function curlAs(directory: string, name: string): string {
  return `curl -fsS --cacert ${directory}/ca.crt --cert ${directory}/${name}.crt --key ${directory}/${name}.key`;
}

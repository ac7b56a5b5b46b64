// Starts Kubernetes' control plane on loopback, on three etcd members. It has no rate limits, and only the controllers
// that the measurement needs.
import { spawn } from "node:child_process";
import { openSync, readFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { KubernetesClient } from "../../../src/frameworks/kubernetes/client/client.ts";
import {
  apiServerArgs,
  configurationFiles,
  controllerManagerArgs,
  localApiServerOf,
  type Replica,
  schedulerArgs,
} from "../../../src/frameworks/kubernetes/control-plane/programs.ts";
import { issueFiles, planFiles } from "../../../src/frameworks/kubernetes/pki/executor-files.ts";
import { frameworkCredentials, type Pki } from "../../../src/frameworks/kubernetes/pki/pki.ts";
import { createPki, SPEC } from "../../kubernetes/etcd-side.ts";
import { createCleanup } from "../../raft-vs-etcd/cleanup.ts";
import { startEtcd } from "../../raft-vs-etcd/etcd-cluster.ts";
import { until } from "../workload.ts";

const UNLIMITED = 100_000;
const POLL_MS = 200;
const LOG_TAIL_CHARACTERS = 2_000;
const API_SERVER_FLAGS = [
  "--enable-priority-and-fairness=false",
  "--max-requests-inflight=0",
  "--max-mutating-requests-inflight=0",
];
const CONTROLLERS = ["deployment-controller", "replicaset-controller", "serviceaccount-controller"];
const CONTROLLER_FLAGS = [
  // A saturated API server delays the renewal of the lease, whose loss would end the process.
  "--leader-elect=false",
  `--kube-api-qps=${UNLIMITED}`,
  `--kube-api-burst=${UNLIMITED}`,
];
const REPLICA: Replica = {
  spec: SPEC,
  version: "v1.34.0",
  directory: tmpdir(),
  address: "127.0.0.1",
  apiPort: 6443,
  extenderPort: 0,
  guardPort: 0,
};

export interface ControlPlane {
  readonly client: KubernetesClient;
  readonly pids: readonly number[];
}

/** The caller's PID namespace and temporary directory must be its own, because nothing is stopped or removed. */
export async function startControlPlane(moreControllers: readonly string[] = []): Promise<ControlPlane> {
  const [etcd, pki] = await Promise.all([startEtcd(createCleanup()), createPki()]);
  const files = await writeFiles(pki);
  const etcdServers = [`http://${etcd.leader.host}:${etcd.leader.port}`];
  const unused = { kind: "configure", revision: "", gateway: "", apiServers: [] } as const;
  const args = apiServerArgs(REPLICA, { ...unused, files, etcdServers });
  const apiServer = start("kube-apiserver", [...args, ...API_SERVER_FLAGS]);
  const credentials = await frameworkCredentials(pki, Date.now());
  const client = new KubernetesClient({
    servers: () => [localApiServerOf(REPLICA)],
    credentials: () => credentials,
  });
  const isReady = () =>
    client.open("GET", "/readyz").then(
      (response) => response.resume().statusCode === 200,
      () => false,
    );
  await until("the API server to be ready", isReady, POLL_MS);
  const controllers = start("kube-controller-manager", [
    ...controllerManagerArgs(REPLICA),
    ...CONTROLLER_FLAGS,
    `--controllers=${[...CONTROLLERS, ...moreControllers].join(",")}`,
  ]);
  const scheduler = start("kube-scheduler", schedulerArgs(REPLICA));
  return { client, pids: [...etcd.pids, apiServer, controllers, scheduler] };
}

async function writeFiles(pki: Pki): Promise<Readonly<Record<string, string>>> {
  const plan = planFiles(pki, SPEC, { kind: "control-plane", hostname: "localhost" }, []);
  const generated = { ...(await issueFiles(plan, Date.now())), ...configurationFiles(REPLICA) };
  const { apiVersion, kind, clientConnection } = JSON.parse(generated["scheduler.json"] ?? "");
  const scheduler = {
    apiVersion,
    kind,
    leaderElection: { leaderElect: false },
    clientConnection: { ...clientConnection, qps: UNLIMITED, burst: UNLIMITED },
  };
  const files = { ...generated, "scheduler.json": JSON.stringify(scheduler) };
  for (const [name, text] of Object.entries(files)) await writeFile(join(REPLICA.directory, name), text);
  return files;
}

/** Returns the process id. An exit is an uncaught exception. */
function start(program: string, args: readonly string[]): number {
  const path = join(REPLICA.directory, `${program}.log`);
  const log = openSync(path, "w");
  const child = spawn(program, args, { stdio: ["ignore", log, log] });
  child.once("exit", () => {
    throw new Error(`${program} exited:\n${readFileSync(path, "utf8").slice(-LOG_TAIL_CHARACTERS)}`);
  });
  return child.pid ?? 0;
}

// What a node holds on its host outside its namespaces and cgroup: a lock, mount points, nftables tables and a route.
import { once } from "node:events";
import { existsSync } from "node:fs";
import { mkdir, readFile, rm, rmdir, writeFile } from "node:fs/promises";
import { connect, createServer, type ListenOptions, type Server } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { hasCode } from "../../../kernel/errors.ts";
import { removeServiceRange } from "../network/pod-network.ts";
import { HOST_LOCK_TIMEOUT_MS, HOST_POLL_MS } from "./limits.ts";
import { MOUNT_POINTS } from "./mounts.ts";
import { KUBELET_PORT } from "./paths.ts";
import { run } from "./run.ts";

/** An abstract socket belongs to the network namespace, like what it protects, and closes when its process exits. */
const LOCK = "\0tepui-kubernetes-node";
/** In the private directory. It marks a node that has claimed the host, and lists the directories that it created. */
const CLAIM_FILE = "host-claim.json";
/** Adding a table first lets the deletion succeed if it does not exist. */
const DELETE_KUBE_PROXY_TABLES = ["ip", "ip6"]
  .map((family) => `add table ${family} kube-proxy; delete table ${family} kube-proxy`)
  .join("; ");

export interface HostClaim {
  readonly cluster: string;
  readonly hostname: string;
  readonly privateDir: string;
}

/**
 * Holds the host until the process exits.
 * @throws Error if the host already runs a node or another kubelet
 */
export async function claimHost({ cluster, hostname, privateDir }: HostClaim): Promise<void> {
  const rule = "A host can be a node of only one Kubernetes cluster at a time";
  if (!(await acquireLock(cluster))) {
    const signal = AbortSignal.timeout(HOST_LOCK_TIMEOUT_MS);
    const holder = await text(connect({ path: LOCK, signal })).catch(() => "");
    throw new Error(
      `${rule}, and ${hostname} is a node of ${holder === "" ? "another" : `the cluster ${holder}`}`,
    );
  }
  const probe = createServer();
  if (!(await listen(probe, { port: KUBELET_PORT })))
    throw new Error(`${rule}, and the kubelet's port ${KUBELET_PORT} is in use on ${hostname}`);
  probe.close();
  const missing = MOUNT_POINTS.filter((path) => !existsSync(path));
  await writeFile(join(privateDir, CLAIM_FILE), JSON.stringify(missing));
  for (const path of missing) await mkdir(path, { recursive: true });
}

/** The cleanup step, which the agent runs after it has killed the node's processes. Idempotent. */
export async function cleanUpNode(privateDir: string): Promise<void> {
  const claim = join(privateDir, CLAIM_FILE);
  // If another node holds the lock, it has taken over the tables and the mount points.
  if (!existsSync(claim) || !(await acquireLock(""))) return;
  await run("nft", DELETE_KUBE_PROXY_TABLES);
  await removeServiceRange();
  const created: readonly string[] = JSON.parse(await readFile(claim, "utf8"));
  // Another program may have started to use the directory.
  for (const path of created) await rmdir(path).catch(() => undefined);
  await rm(claim);
}

/** The lock sends each client the name of its holder. */
async function acquireLock(holder: string): Promise<boolean> {
  const server = createServer((socket) =>
    socket.on("error", () => socket.destroy()).end(holder, () => socket.destroy()),
  ).unref();
  for (let waitedMs = 0; waitedMs < HOST_LOCK_TIMEOUT_MS; waitedMs += HOST_POLL_MS) {
    if (await listen(server, { path: LOCK })) return true;
    await sleep(HOST_POLL_MS);
  }
  return false;
}

/** False if the address is in use. */
async function listen(server: Server, options: ListenOptions): Promise<boolean> {
  try {
    await once(server.listen(options), "listening");
    return true;
  } catch (error) {
    if (hasCode(error, "EADDRINUSE")) return false;
    throw error;
  }
}

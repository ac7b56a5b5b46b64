// The benchmark's Kubernetes client. It runs on a site's workstation, reads its request from the environment, and prints
// the result as JSON.
import { KubernetesClient } from "../../../src/frameworks/kubernetes/client/client.ts";
import { serverNameOf } from "../../../src/frameworks/kubernetes/model.ts";
import type { Endpoint } from "../side.ts";
import { runWorkload, type Workload } from "./workloads.ts";

const TIMEOUT_MS = 180_000;

const { endpoint, workload }: { endpoint: Endpoint; workload: Workload } = JSON.parse(
  process.env.REQUEST ?? "",
);
const client = new KubernetesClient({
  servers: () => [endpoint.server],
  credentials: () => endpoint.credentials,
  serverName: serverNameOf("api", "dev"),
});
setTimeout(() => {
  throw new Error(`${workload.kind} has not ended after ${TIMEOUT_MS} ms`);
}, TIMEOUT_MS);
process.stdout.write(JSON.stringify(await runWorkload(client, workload)), () => process.exit(0));

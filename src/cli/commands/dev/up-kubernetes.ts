// `tepui up --kubernetes`: checks this machine, and creates a Kubernetes cluster on the local agents.
import { findProgram, searchPath } from "../../../frameworks/kubernetes/executors/programs.ts";
import { CONTROL_PLANE_PROGRAMS, NODE_PROGRAMS } from "../../../frameworks/kubernetes/model.ts";
import { createServicesClient } from "../../client/services.ts";
import { print } from "../../output/terminal.ts";
import { fetchClusters } from "../kubernetes/client.ts";
import { contextNameOf, kubeconfigPath, removeContext } from "../kubernetes/kubeconfig-file.ts";
import { connect, create } from "../kubernetes/lifecycle.ts";
import { TIMEOUT_SECONDS_DEFAULT } from "../kubernetes/settings.ts";

const NAME = "dev";

/** @throws Error that names what is missing */
export async function assertCanRunKubernetes(): Promise<void> {
  if (process.getuid?.() !== 0)
    throw new Error("--kubernetes needs root, because a node runs a kubelet and joins the cluster network");
  const directories = searchPath({ downloads: {} }, process.env);
  const missing: string[] = [];
  for (const name of [...CONTROL_PLANE_PROGRAMS, ...NODE_PROGRAMS])
    if ((await findProgram(name, directories)) === null) missing.push(name);
  if (missing.length > 0)
    throw new Error(`--kubernetes needs these programs on the PATH: ${missing.join(", ")}`);
}

/** The cluster exists already if an earlier run used the same data directory. */
export async function startKubernetes(masters: readonly string[], services: string): Promise<void> {
  const flags = { master: masters, services: [services], timeout: TIMEOUT_SECONDS_DEFAULT };
  const client = await createServicesClient(flags);
  const exists = (await fetchClusters(client, {})).some(({ name }) => name === NAME);
  print("");
  await (exists ? connect(client, NAME, flags) : create(NAME, flags));
}

export async function removeKubernetesContext(): Promise<void> {
  await removeContext(kubeconfigPath(), contextNameOf(NAME));
}

// Requests to /v2/kubernetes.
import type { ClusterView, UpgradeRequest } from "../../../frameworks/kubernetes/api/types.ts";
import type { IssuedKubeconfig } from "../../../frameworks/kubernetes/pki/kubeconfig.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { NotFoundError, type ServicesClient } from "../../client/services.ts";
import { isInScope, type NamespaceFlags } from "../../flags/namespace-scope.ts";
import { type Kubeconfig, parseKubeconfig } from "./kubeconfig-file.ts";

export const KUBERNETES_PATH = "/v2/kubernetes";

export function clusterPath(name: string): string {
  return `${KUBERNETES_PATH}/${encodeURIComponent(name)}`;
}

export async function fetchClusters(
  client: ServicesClient,
  flags: NamespaceFlags,
): Promise<readonly ClusterView[]> {
  const { clusters } = await client.get<{ readonly clusters: readonly ClusterView[] }>(KUBERNETES_PATH);
  return clusters.filter(({ role }) => isInScope(role, flags));
}

/**
 * @param name `NAME` or `NAMESPACE/NAME`
 * @throws NotFoundError
 */
export async function fetchCluster(
  client: ServicesClient,
  name: string,
  flags: NamespaceFlags,
): Promise<ClusterView> {
  const wanted = name.trim().toLowerCase().replace(/^\//, "");
  const cluster = (await fetchClusters(client, flags)).find(
    (each) =>
      each.name === wanted || (each.namespace !== null && `${each.namespace}/${each.name}` === wanted),
  );
  if (cluster !== undefined) return cluster;
  throw new NotFoundError(`Kubernetes ${name} not found; see tepui kubernetes ls`);
}

/** Creates or upgrades a cluster. */
export async function sendDefinition(
  client: ServicesClient,
  method: "POST" | "PUT",
  path: string,
  request: UpgradeRequest,
): Promise<ClusterView> {
  return await client.send<ClusterView>(method, path, request).catch((error: unknown) => {
    if (!/^The body has the unknown field '(minNodes|addOns)'/.test(errorMessage(error))) throw error;
    throw new Error(
      "the services run a release without --min-nodes and add-ons, so nothing was changed; upgrade them first",
    );
  });
}

/** @param server replaces the address of the services API */
export async function fetchKubeconfig(
  client: ServicesClient,
  name: string,
  server?: string,
): Promise<Kubeconfig> {
  type Issued = Kubeconfig & { readonly clusters: readonly { readonly cluster: { server: string } }[] };
  const { kubeconfig } = await client.send<IssuedKubeconfig>("POST", `${clusterPath(name)}/kubeconfig`);
  const config = parseKubeconfig(kubeconfig) as Issued;
  if (server !== undefined) for (const { cluster } of config.clusters) cluster.server = `https://${server}`;
  return config;
}

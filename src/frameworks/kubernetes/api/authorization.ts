// Who may view and change a Kubernetes cluster. Its administrators are root on its nodes.
import {
  hasUnixUsers,
  unavailableWithUnixUsers,
  type WorkloadPolicy,
} from "../../../contract/auth/namespaces.ts";
import type { Rights } from "../../shared/auth/rights.ts";
import type { Namespaces } from "../../shared/definitions/namespaces.ts";
import { createRejection, type Rejection } from "../../shared/definitions/rejection.ts";
import type { ClusterSpec } from "../model.ts";

type Identity = Pick<ClusterSpec, "name" | "role">;

const REQUIRED_RULES: Readonly<Record<string, (policy: WorkloadPolicy) => boolean>> = {
  privileged: (policy) => policy.privileged,
  "root=all": (policy) => policy.root === "all",
  "plain-processes": (policy) => policy.plainProcesses,
  "host-network": (policy) => policy.hostNetwork,
  "host-mounts=/": (policy) => policy.hostMounts.includes("/"),
};

export function namespaceOfCluster({ role }: Identity): string | null {
  return role === "*" ? null : role;
}

/** Outside namespaces it is the root, because `/NAME` can be the path of a namespace. */
export function pathOfCluster(cluster: Identity): string {
  return namespaceOfCluster(cluster) === null ? "/" : `/${cluster.role}/${cluster.name}`;
}

export function mayView(cluster: Identity, rights: Rights | undefined): boolean {
  if (rights === undefined) return true;
  return namespaceOfCluster(cluster) === null ? rights.mayViewAll : rights.mayView(pathOfCluster(cluster));
}

/** For the requests that let the client run programs on agents. */
export async function checkAdministration(
  cluster: Identity,
  rights: Rights | undefined,
  { policies }: Namespaces,
): Promise<Rejection | undefined> {
  const denied = rights?.checkChange(pathOfCluster(cluster));
  if (denied !== undefined) return denied;
  const namespace = namespaceOfCluster(cluster);
  if (namespace !== null) {
    const violation = checkPolicy(namespace, policies.get(namespace));
    if (violation !== undefined) return violation;
  }
  const launch = { users: ["root"], secrets: [], volumes: [] };
  await rights?.loadUserVerdicts(launch);
  return rights?.checkLaunch(launch);
}

function checkPolicy(namespace: string, policy: WorkloadPolicy | undefined): Rejection | undefined {
  if (policy === undefined) return createRejection(422, `Namespace '${namespace}' does not exist`);
  if (hasUnixUsers(policy))
    return createRejection(
      403,
      unavailableWithUnixUsers(namespace, "Kubernetes, whose users are root on its nodes"),
    );
  const missing = Object.entries(REQUIRED_RULES).flatMap(([rule, isAllowed]) =>
    isAllowed(policy) ? [] : rule,
  );
  if (missing.length === 0) return undefined;
  return createRejection(
    403,
    `The workload policy of namespace '${namespace}' does not allow a Kubernetes, which is privileged on its agents. ` +
      `Ask a cluster operator to run: tepui namespace update ${namespace} --allow ${missing.join(" --allow ")}`,
  );
}

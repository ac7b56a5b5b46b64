// The objects that every add-on has: an unprivileged Deployment with its service account and role.
import type { Manifest } from "../client/types.ts";
import type { AddOnName } from "../model.ts";

export const NAMESPACE = "kube-system";
export const READ = ["get", "list", "watch"];

const RBAC_GROUP = "rbac.authorization.k8s.io";
const NOBODY = 65_534;

export function selectorOf(name: AddOnName): Readonly<Record<string, string>> {
  return { "app.kubernetes.io/name": name, "app.kubernetes.io/instance": "tepui" };
}

export function identityOf(name: AddOnName, rules: readonly object[]): readonly Manifest[] {
  const role = `tepui:${name}`;
  return [
    { apiVersion: "v1", kind: "ServiceAccount", metadata: { namespace: NAMESPACE, name } },
    { apiVersion: `${RBAC_GROUP}/v1`, kind: "ClusterRole", metadata: { name: role }, rules },
    bindingOf(name, "ClusterRole", role, role),
  ];
}

/** Gives the add-on's service account a role. */
export function bindingOf(
  addOn: AddOnName,
  kind: "Role" | "ClusterRole",
  role: string,
  name: string,
): Manifest {
  return {
    apiVersion: `${RBAC_GROUP}/v1`,
    kind: `${kind}Binding`,
    metadata: kind === "Role" ? { namespace: NAMESPACE, name } : { name },
    roleRef: { apiGroup: RBAC_GROUP, kind, name: role },
    subjects: [{ kind: "ServiceAccount", namespace: NAMESPACE, name: addOn }],
  };
}

/** The Deployment omits `replicas`, so that users can scale it. */
export function workloadOf(
  name: AddOnName,
  container: object,
  volumes: readonly object[] = [],
): readonly Manifest[] {
  const metadata = { namespace: NAMESPACE, name };
  const selector = { matchLabels: selectorOf(name) };
  const securityContext = {
    runAsUser: NOBODY,
    runAsGroup: NOBODY,
    runAsNonRoot: true,
    readOnlyRootFilesystem: true,
    allowPrivilegeEscalation: false,
    capabilities: { drop: ["ALL"] },
  };
  const podAffinityTerm = { labelSelector: selector, topologyKey: "kubernetes.io/hostname" };
  const pod = {
    serviceAccountName: name,
    containers: [{ name, securityContext, ...container }],
    volumes,
    affinity: {
      podAntiAffinity: {
        preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, podAffinityTerm }],
      },
    },
  };
  const template = { metadata: { labels: selectorOf(name) }, spec: pod };
  return [
    { apiVersion: "apps/v1", kind: "Deployment", metadata, spec: { selector, template } },
    {
      apiVersion: "policy/v1",
      kind: "PodDisruptionBudget",
      metadata,
      spec: { selector, maxUnavailable: 1, unhealthyPodEvictionPolicy: "AlwaysAllow" },
    },
  ];
}

export function serviceOf(name: AddOnName, type: string, ports: readonly object[]): Manifest {
  const spec = { type, selector: selectorOf(name), ports };
  return { apiVersion: "v1", kind: "Service", metadata: { namespace: NAMESPACE, name }, spec };
}

// The roles and bindings that Tepui adds to Kubernetes' defaults, which already cover kubelets and kube-proxy.
import type { Manifest } from "../client/types.ts";
import { COREDNS_USER, KUBELET_CLIENT_USER, USERS_GROUP } from "../pki/identities.ts";

const API_GROUP = "rbac.authorization.k8s.io";
const apiVersion = `${API_GROUP}/v1`;
const READ = ["get", "list", "watch"];

interface Subject {
  readonly kind: "User" | "Group";
  readonly name: string;
}

export const COMPONENT_RBAC: readonly Manifest[] = [
  binding("tepui:kubelet-api", "system:kubelet-api-admin", { kind: "User", name: KUBELET_CLIENT_USER }),
  // A node's executor reads what NetworkPolicies refer to with this identity too, so that kubelets gain no rights.
  ...boundRole("tepui:coredns", { kind: "User", name: COREDNS_USER }, [
    { apiGroups: [""], resources: ["endpoints", "services", "pods", "namespaces"], verbs: READ },
    { apiGroups: ["discovery.k8s.io"], resources: ["endpointslices"], verbs: READ },
    { apiGroups: ["networking.k8s.io"], resources: ["networkpolicies"], verbs: READ },
  ]),
  // The NodeRestriction admission plugin limits this to the executor's own Node.
  ...boundRole("tepui:node-executor", { kind: "Group", name: "system:nodes" }, [
    { apiGroups: [""], resources: ["nodes"], verbs: ["delete"] },
  ]),
];

export const USERS_BINDING = binding(USERS_GROUP, "cluster-admin", { kind: "Group", name: USERS_GROUP });

export function grantsBinding(groups: readonly string[]): Manifest {
  const subjects = groups.map((name) => ({ apiGroup: API_GROUP, kind: "Group", name }));
  return { ...USERS_BINDING, metadata: { name: "tepui:kubeconfigs" }, subjects };
}

function boundRole(name: string, subject: Subject, rules: readonly object[]): Manifest[] {
  return [{ apiVersion, kind: "ClusterRole", metadata: { name }, rules }, binding(name, name, subject)];
}

function binding(name: string, role: string, subject: Subject): Manifest {
  return {
    apiVersion,
    kind: "ClusterRoleBinding",
    metadata: { name },
    roleRef: { apiGroup: API_GROUP, kind: "ClusterRole", name: role },
    subjects: [{ apiGroup: API_GROUP, ...subject }],
  };
}

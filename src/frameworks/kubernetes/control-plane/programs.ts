// The flags and configuration files of kube-apiserver, kube-controller-manager and kube-scheduler. Only the API server
// listens on a port. All three reload their certificates from the files, so a renewal restarts nothing.

import { join } from "node:path";
import { formatAddress, ipVersionOf } from "../../../kernel/address.ts";
import { serverNameOf } from "../model.ts";
import { CLUSTER_DOMAIN } from "../network/pod-network.ts";
import { FRONT_PROXY_USER, GRANT_GROUP_PREFIX } from "../pki/identities.ts";
import { singleKubeconfig } from "../pki/single-kubeconfig.ts";
import type { Configure, ExecutorData } from "../protocol.ts";
import { BETA_POLICY_API, hasStableMutatingPolicies } from "./admission.ts";
import {
  CLIENT_BURST,
  CLIENT_QPS,
  ELECTION_LEASE_SECONDS,
  ELECTION_RENEW_SECONDS,
  ELECTION_RETRY_SECONDS,
  EXTENDER_TIMEOUT_SECONDS,
  POD_BACKOFF_SECONDS_MAX,
  TERMINATED_PODS_MAX,
} from "./limits.ts";
import { AUDIT_POLICY } from "./stream-guard.ts";

const LEADER_ELECTION = {
  leaseDuration: `${ELECTION_LEASE_SECONDS}s`,
  renewDeadline: `${ELECTION_RENEW_SECONDS}s`,
  retryPeriod: `${ELECTION_RETRY_SECONDS}s`,
};

const BETA_POLICY_FLAGS = {
  "feature-gates": "MutatingAdmissionPolicy=true",
  "runtime-config": `${BETA_POLICY_API}=true`,
};

const ISSUER = `https://kubernetes.default.svc.${CLUSTER_DOMAIN}`;

export interface Replica {
  readonly spec: ExecutorData["spec"];
  /** Of kube-apiserver. */
  readonly version: string;
  /** Holds `Configure.files` and `configurationFiles`. */
  readonly directory: string;
  /** The address that the agent advertises. */
  readonly address: string;
  readonly apiPort: number;
  /** The loopback port of the forwarder to the extender. */
  readonly extenderPort: number;
  /** The loopback port of the access guard. */
  readonly guardPort: number;
  /** Of the stream guard. */
  readonly auditUrl?: string;
}

type Flags = Readonly<Record<string, string | number | boolean>>;

export function isLoopback(address: string): boolean {
  return address === "::1" || address.startsWith("127.");
}

/** `host:port` at which the replica's own programs reach its API server. */
export function localApiServerOf({ address, apiPort }: Replica): string {
  return formatAddress({ host: isLoopback(address) ? address : "127.0.0.1", port: apiPort });
}

/**
 * The Unix socket of the forwarder to the etcd adapter, relative to the working directory. The API server has no flag for
 * etcd's TLS server name, by which the gateway routes, but it sends a socket's file name as that name.
 */
export function etcdSocketOf(cluster: string): string {
  return serverNameOf("etcd", cluster);
}

export function apiServerArgs(replica: Replica, configuration: Configure): string[] {
  const { spec, directory, address, apiPort } = replica;
  const file = (name: string) => join(directory, name);
  return argsOf({
    "bind-address": isLoopback(address) ? address : "0.0.0.0",
    "secure-port": apiPort,
    // Without this flag, the API server fails on a host without a default route.
    "advertise-address": ipVersionOf(address) === null ? "127.0.0.1" : address,
    "endpoint-reconciler-type": "none",
    "tls-cert-file": file("api-server.crt"),
    "tls-private-key-file": file("api-server.key"),
    "client-ca-file": file("ca.crt"),
    "anonymous-auth": false,
    "authorization-config": file("authorization.json"),
    "enable-admission-plugins": "NodeRestriction",
    ...(hasStableMutatingPolicies(replica.version) ? {} : BETA_POLICY_FLAGS),
    "allow-privileged": true,
    "service-cluster-ip-range": spec.serviceRange,
    "service-node-port-range": spec.nodePortRange,
    "service-account-issuer": ISSUER,
    "service-account-jwks-uri": `${ISSUER}/openid/v1/jwks`,
    "service-account-key-file": file("service-account.key"),
    "service-account-signing-key-file": file("service-account.key"),
    "kubelet-certificate-authority": file("ca.crt"),
    "kubelet-client-certificate": file("kubelet-client.crt"),
    "kubelet-client-key": file("kubelet-client.key"),
    "kubelet-preferred-address-types": "InternalIP",
    // Otherwise open watches delay a shutdown by a minute.
    "shutdown-watch-termination-grace-period": "1s",
    ...(replica.auditUrl === undefined ? {} : auditFlags(directory)),
    ...aggregationFlags(directory),
    ...storageFlags(replica, configuration),
  });
}

function auditFlags(directory: string): Flags {
  return {
    "audit-policy-file": join(directory, "audit-policy.json"),
    "audit-webhook-config-file": join(directory, "audit.kubeconfig"),
    // Batches can be dropped or reordered.
    "audit-webhook-mode": "blocking",
    "audit-webhook-initial-backoff": "100ms",
  };
}

function aggregationFlags(directory: string): Flags {
  return {
    // The replica's agent may not be a node, and then has no route to cluster IPs.
    "enable-aggregator-routing": true,
    "proxy-client-cert-file": join(directory, "front-proxy-client.crt"),
    "proxy-client-key-file": join(directory, "front-proxy-client.key"),
    "requestheader-client-ca-file": join(directory, "front-proxy-ca.crt"),
    "requestheader-allowed-names": FRONT_PROXY_USER,
    "requestheader-username-headers": "X-Remote-User",
    "requestheader-group-headers": "X-Remote-Group",
    "requestheader-extra-headers-prefix": "X-Remote-Extra-",
  };
}

function storageFlags({ spec, directory }: Replica, { etcdServers, files }: Configure): Flags {
  const peer = etcdServers === undefined ? "gateway" : "etcd";
  const tls = {
    "etcd-cafile": `${peer}-ca.crt`,
    "etcd-certfile": `${peer}-client.crt`,
    "etcd-keyfile": `${peer}-client.key`,
  };
  const present = Object.entries(tls).filter(([, name]) => name in files);
  return {
    "etcd-servers": etcdServers?.join(",") ?? `unixs://${etcdSocketOf(spec.name)}`,
    ...Object.fromEntries(present.map(([flag, name]) => [flag, join(directory, name)])),
  };
}

export function controllerManagerArgs({ spec, directory }: Replica): string[] {
  return argsOf({
    kubeconfig: join(directory, "controller-manager.kubeconfig"),
    "secure-port": 0,
    "cluster-name": spec.name,
    "use-service-account-credentials": true,
    "service-account-private-key-file": join(directory, "service-account.key"),
    "root-ca-file": join(directory, "ca.crt"),
    // The controller manager creates this directory, by default in /usr/libexec.
    "flex-volume-plugin-dir": join(directory, "volume-plugins"),
    "kube-api-qps": CLIENT_QPS,
    "kube-api-burst": CLIENT_BURST,
    "terminated-pod-gc-threshold": TERMINATED_PODS_MAX,
    "leader-elect-lease-duration": LEADER_ELECTION.leaseDuration,
    "leader-elect-renew-deadline": LEADER_ELECTION.renewDeadline,
    "leader-elect-retry-period": LEADER_ELECTION.retryPeriod,
  });
}

export function schedulerArgs({ directory }: Replica): string[] {
  return argsOf({ config: join(directory, "scheduler.json"), "secure-port": 0 });
}

/** By file name. */
export function configurationFiles(replica: Replica): Record<string, string> {
  return {
    "controller-manager.kubeconfig": JSON.stringify(kubeconfigOf(replica, "controller-manager")),
    "scheduler.kubeconfig": JSON.stringify(kubeconfigOf(replica, "scheduler")),
    "scheduler.json": JSON.stringify(schedulerConfiguration(replica)),
    "authorization.json": JSON.stringify(authorizationConfiguration(replica)),
    "audit-policy.json": JSON.stringify(AUDIT_POLICY),
    "audit.kubeconfig": JSON.stringify(singleKubeconfig("audit", { server: replica.auditUrl }, {})),
    "guard.kubeconfig": JSON.stringify(
      singleKubeconfig("guard", { server: `http://127.0.0.1:${replica.guardPort}` }, {}),
    ),
  };
}

/** Only kubeconfigs that Tepui can revoke pass the guard, so nodes and pods do not depend on it. */
function authorizationConfiguration({ directory }: Replica): object {
  const webhook = {
    connectionInfo: { type: "KubeConfigFile", kubeConfigFile: join(directory, "guard.kubeconfig") },
    matchConditions: [
      { expression: `request.groups.exists(name, name.startsWith('${GRANT_GROUP_PREFIX}'))` },
    ],
    matchConditionSubjectAccessReviewVersion: "v1",
    subjectAccessReviewVersion: "v1",
    failurePolicy: "Deny",
    // The most that Kubernetes allows.
    timeout: "30s",
    unauthorizedTTL: "1s",
  };
  return {
    apiVersion: "apiserver.config.k8s.io/v1",
    kind: "AuthorizationConfiguration",
    authorizers: [
      { type: "Node", name: "node" },
      { type: "Webhook", name: "tepui", webhook },
      { type: "RBAC", name: "rbac" },
    ],
  };
}

function kubeconfigOf(replica: Replica, name: string): object {
  const file = (each: string) => join(replica.directory, each);
  const cluster = {
    server: `https://${localApiServerOf(replica)}`,
    "tls-server-name": serverNameOf("api", replica.spec.name),
    "certificate-authority": file("ca.crt"),
  };
  return singleKubeconfig(name, cluster, {
    "client-certificate": file(`${name}.crt`),
    "client-key": file(`${name}.key`),
  });
}

function schedulerConfiguration({ spec, directory, extenderPort }: Replica): object {
  const extender = {
    urlPrefix: `https://127.0.0.1:${extenderPort}`,
    filterVerb: "filter",
    bindVerb: "bind",
    nodeCacheCapable: true,
    httpTimeout: `${EXTENDER_TIMEOUT_SECONDS}s`,
    enableHTTPS: true,
    tlsConfig: {
      serverName: serverNameOf("extender", spec.name),
      caFile: join(directory, "gateway-ca.crt"),
      certFile: join(directory, "gateway-client.crt"),
      keyFile: join(directory, "gateway-client.key"),
    },
  };
  return {
    apiVersion: "kubescheduler.config.k8s.io/v1",
    kind: "KubeSchedulerConfiguration",
    clientConnection: {
      kubeconfig: join(directory, "scheduler.kubeconfig"),
      qps: CLIENT_QPS,
      burst: CLIENT_BURST,
    },
    leaderElection: { leaderElect: true, ...LEADER_ELECTION },
    // The extender sees only the sampled nodes, and the node with an offer might not be among them.
    percentageOfNodesToScore: 100,
    podMaxBackoffSeconds: POD_BACKOFF_SECONDS_MAX,
    extenders: [extender],
  };
}

function argsOf(flags: Flags): string[] {
  return Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
}

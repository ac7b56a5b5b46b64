// The certificates and keys that each kind of executor receives.
import { isIP } from "node:net";
import { issueCertificate, type KeyPair, type Subject } from "../../../http/ca.ts";
import { cidrOf, numberToIpv4 } from "../../../kernel/cidr.ts";
import { type ClusterSpec, nodeNameOf, serverNameOf } from "../model.ts";
import type { ExecutorKind } from "../protocol.ts";
import { COREDNS_USER, FRONT_PROXY_USER, KUBELET_CLIENT_USER } from "./identities.ts";
import { EXECUTOR_CERTIFICATE_DAYS } from "./limits.ts";
import type { Pki } from "./pki.ts";

const SERVICE_NAMES = [
  "kubernetes",
  "kubernetes.default",
  "kubernetes.default.svc",
  "kubernetes.default.svc.cluster.local",
];

/** An executor's files before the certificates are issued. */
export interface FilePlan {
  /** By file name. */
  readonly copies: Readonly<Record<string, string>>;
  /** Each yields `NAME.crt` and `NAME.key`. */
  readonly certificates: Readonly<Record<string, { readonly ca: KeyPair; readonly subject: Subject }>>;
}

/**
 * @param executor from the framework's state
 * @param claimed the addresses in the executor's `hello`
 */
export function planFiles(
  pki: Pki,
  spec: ClusterSpec,
  executor: { readonly kind: ExecutorKind; readonly hostname: string },
  claimed: readonly string[],
): FilePlan {
  const addresses = [...new Set(claimed)].filter((address) => isMachineAddress(address, spec)).sort();
  return executor.kind === "node"
    ? nodeFiles(pki, spec, nodeNameOf(executor.hostname), addresses)
    : controlPlaneFiles(pki, spec, addresses);
}

export async function issueFiles(plan: FilePlan, nowMs: number): Promise<Record<string, string>> {
  const files = { ...plan.copies };
  for (const [name, { ca, subject }] of Object.entries(plan.certificates)) {
    const { cert, key } = await issueCertificate(ca, { ...subject, days: EXECUTOR_CERTIFICATE_DAYS }, nowMs);
    files[`${name}.crt`] = cert;
    files[`${name}.key`] = key;
  }
  return files;
}

/** Clients verify the API servers by name, by loopback address or by cluster IP, so a node may claim none of these. */
function isMachineAddress(address: string, spec: ClusterSpec): boolean {
  // `::1`, and IPv4-mapped addresses, which Go compares as IPv4.
  if (isIP(address) === 6) return /^[23f][0-9a-f]{3}:[0-9a-f:]+$/i.test(address);
  return isIP(address) === 4 && !address.startsWith("127.") && address !== apiServiceAddressOf(spec);
}

/** The cluster IP of the `kubernetes` Service. */
function apiServiceAddressOf(spec: ClusterSpec): string {
  return numberToIpv4(cidrOf(spec.serviceRange).start + 1);
}

function apiNamesOf(spec: ClusterSpec): string[] {
  return [serverNameOf("api", spec.name), ...SERVICE_NAMES];
}

function nodeFiles(pki: Pki, spec: ClusterSpec, nodeName: string, addresses: readonly string[]): FilePlan {
  const ca = pki.clusterCa;
  const node = { name: `system:node:${nodeName}`, group: "system:nodes", hosts: [] };
  const names = apiNamesOf(spec).includes(nodeName) || isIP(nodeName) !== 0 ? [] : [nodeName];
  return {
    copies: { "ca.crt": ca.cert },
    certificates: {
      "kubelet-client": { ca, subject: node },
      "kubelet-server": { ca, subject: { ...node, hosts: [...names, ...addresses] } },
      // The Node authorizer lets this identity watch, evict and delete its own Node's pods, and no others.
      executor: { ca, subject: node },
      "kube-proxy": client(ca, "system:kube-proxy"),
      coredns: client(ca, COREDNS_USER),
    },
  };
}

function controlPlaneFiles(pki: Pki, spec: ClusterSpec, addresses: readonly string[]): FilePlan {
  const ca = pki.clusterCa;
  const hosts = [...apiNamesOf(spec), "127.0.0.1", apiServiceAddressOf(spec), ...addresses];
  const { etcd } = spec;
  return {
    copies: {
      "ca.crt": ca.cert,
      "gateway-ca.crt": pki.gatewayCa.cert,
      "front-proxy-ca.crt": pki.frontProxyCa.cert,
      "service-account.key": pki.serviceAccountKey,
      ...(etcd?.ca === undefined ? {} : { "etcd-ca.crt": etcd.ca }),
      ...(etcd?.cert === undefined ? {} : { "etcd-client.crt": etcd.cert }),
      ...(etcd?.key === undefined ? {} : { "etcd-client.key": etcd.key }),
    },
    certificates: {
      "api-server": { ca, subject: { name: "kube-apiserver", hosts } },
      "kubelet-client": client(ca, KUBELET_CLIENT_USER),
      "controller-manager": client(ca, "system:kube-controller-manager"),
      scheduler: client(ca, "system:kube-scheduler"),
      "gateway-client": client(pki.gatewayCa, "control-plane"),
      "front-proxy-client": client(pki.frontProxyCa, FRONT_PROXY_USER),
    },
  };
}

function client(ca: KeyPair, name: string): FilePlan["certificates"][string] {
  return { ca, subject: { name, hosts: [] } };
}

// Kubeconfigs for the users of a Kubernetes cluster.
import { stringify } from "yaml";
import { issueCertificate } from "../../../http/ca.ts";
import { serverNameOf } from "../model.ts";
import { USERS_GROUP } from "./identities.ts";
import { DAY_MS, KUBECONFIG_DAYS } from "./limits.ts";
import { caExpiryOf, type Pki } from "./pki.ts";
import { singleKubeconfig } from "./single-kubeconfig.ts";

export interface KubeconfigRequest {
  readonly cluster: string;
  /** `host:port` of a gateway, as the user reaches it. */
  readonly gateway: string;
  /** The Tepui principal. It becomes the Kubernetes user name. */
  readonly principal: string;
  /** Defaults to the group that cannot be revoked. */
  readonly group?: string | undefined;
}

export interface IssuedKubeconfig {
  /** YAML. */
  readonly kubeconfig: string;
  readonly expiresAtMs: number;
  /** `host:port` of the services processes, each of which can be the kubeconfig's server. Some may have stopped. */
  readonly gateways?: readonly string[];
}

/** The holder is `cluster-admin`, and so is root on the nodes: authorize the request like the cluster's creation. */
export async function issueKubeconfig(
  pki: Pki,
  { cluster, gateway, principal, group = USERS_GROUP }: KubeconfigRequest,
  nowMs: number,
): Promise<IssuedKubeconfig> {
  const subject = { name: principal, group, hosts: [], days: KUBECONFIG_DAYS };
  const { cert, key } = await issueCertificate(pki.clusterCa, subject, nowMs);
  const name = `tepui-${cluster}`;
  const server = {
    server: `https://${gateway}`,
    "tls-server-name": serverNameOf("api", cluster),
    "certificate-authority-data": btoa(pki.clusterCa.cert),
  };
  const user = { "client-certificate-data": btoa(cert), "client-key-data": btoa(key) };
  const config = singleKubeconfig(name, server, user, `${principal}@${name}`);
  return {
    // Kubernetes reads YAML 1.1, in which unquoted words such as `no` are booleans.
    kubeconfig: stringify(config, { version: "1.1", lineWidth: 0 }),
    expiresAtMs: Math.min(nowMs + KUBECONFIG_DAYS * DAY_MS, caExpiryOf(pki)),
  };
}

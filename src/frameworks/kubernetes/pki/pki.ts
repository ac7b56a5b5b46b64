// A Kubernetes cluster's certificate authorities and service account key, and the framework's own certificates.

import { generateKeyPair, X509Certificate } from "node:crypto";
import type { TlsOptions } from "node:tls";
import { promisify } from "node:util";
import { createCa, issueCertificate, type KeyPair, type Subject } from "../../../http/ca.ts";
import { decodeRecord, encodeRecord, type RecordType, recordType } from "../../runtime/records/codec.ts";
import { record, string } from "../../runtime/records/schemas.ts";
import type { KeyStore } from "../../sdk/index.ts";
import { serverNameOf } from "../model.ts";
import { FRAMEWORK_USER } from "./identities.ts";
import { DAY_MS } from "./limits.ts";

export const PKI_KEY = "pki";
const RSA_BITS = 2_048;

export interface Pki {
  /** Signs the certificates of users, nodes and the control plane. */
  readonly clusterCa: KeyPair;
  /** Only for the etcd and extender endpoints, which have no authorization: no user or node may connect to them. */
  readonly gatewayCa: KeyPair;
  /** Aggregated API servers accept any user name from a client with this CA's certificate. */
  readonly frontProxyCa: KeyPair;
  /** PEM. RSA, because some OpenID Connect relying parties verify nothing else. */
  readonly serviceAccountKey: string;
}

const keyPair = record<KeyPair>({ cert: string, key: string }, {});

export const PKI: RecordType<Pki> = recordType(
  record({ clusterCa: keyPair, gatewayCa: keyPair, frontProxyCa: keyPair, serviceAccountKey: string }, {}),
);

export async function loadPki(store: KeyStore): Promise<Pki | undefined> {
  const entry = await store.get(PKI_KEY);
  return entry && decodeRecord(PKI, entry);
}

/** @throws Error if the store rejects the keys, for example because the masters cannot encrypt them */
export async function loadOrCreatePki(store: KeyStore, cluster: string, nowMs: number): Promise<Pki> {
  const stored = await loadPki(store);
  if (stored !== undefined) return stored;
  const pki = await createPki(cluster, nowMs);
  const result = await store.change({
    expect: { [PKI_KEY]: 0 },
    put: { [PKI_KEY]: { value: encodeRecord(PKI, PKI_KEY, pki), secret: true } },
    useReserve: true,
  });
  if (result.ok) return pki;
  if (result.error.kind === "conflict") return loadOrCreatePki(store, cluster, nowMs);
  throw new Error(`cannot store the keys of Kubernetes cluster ${cluster}: ${result.error.message}`);
}

async function createPki(cluster: string, nowMs: number): Promise<Pki> {
  const { privateKey } = await promisify(generateKeyPair)("rsa", { modulusLength: RSA_BITS });
  return {
    clusterCa: await createCa(`kubernetes-${cluster}`, nowMs),
    gatewayCa: await createCa(`kubernetes-${cluster}-gateway`, nowMs),
    frontProxyCa: await createCa(`kubernetes-${cluster}-front-proxy`, nowMs),
    serviceAccountKey: privateKey.export({ type: "pkcs8", format: "pem" }).toString(),
  };
}

export function caExpiryOf(pki: Pki): number {
  return Date.parse(new X509Certificate(pki.clusterCa.cert).validTo);
}

/** The server side of the etcd and extender endpoints. It accepts only the control plane's client certificate. */
export async function gatewayTlsOptions(pki: Pki, cluster: string, nowMs: number): Promise<TlsOptions> {
  const hosts = [serverNameOf("etcd", cluster), serverNameOf("extender", cluster)];
  const pair = await issueInProcess(pki, pki.gatewayCa, { name: "gateway", hosts }, nowMs);
  return { ...pair, ca: pki.gatewayCa.cert, requestCert: true, rejectUnauthorized: true };
}

/** The framework as a client of the API servers. It bypasses RBAC, because it creates the first bindings. */
export async function frameworkCredentials(
  pki: Pki,
  nowMs: number,
): Promise<KeyPair & { readonly ca: string }> {
  const subject = { name: FRAMEWORK_USER, group: "system:masters", hosts: [] };
  const pair = await issueInProcess(pki, pki.clusterCa, subject, nowMs);
  return { ...pair, ca: pki.clusterCa.cert };
}

/** A key that stays in the process that holds the CA's key gains nothing from renewal. */
function issueInProcess(pki: Pki, ca: KeyPair, subject: Subject, nowMs: number): Promise<KeyPair> {
  return issueCertificate(ca, { ...subject, days: (caExpiryOf(pki) - nowMs) / DAY_MS }, nowMs);
}

// Extracts the credential that a request presents: its Authorization header, or the connection's client certificate.
import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { type HttpCredential, parseAuthorization } from "./authorization-header.ts";
import { type CertificateInfo, certificateInfo } from "./certificate-info.ts";

/** A client certificate signed by the cluster's CA. */
export interface CertificateCredential extends CertificateInfo {
  readonly kind: "certificate";
}

/** The header in which an agent sends its id when it asks a master to verify a token. */
export const AGENT_ID_HEADER = "tepui-agent";

const credentialsBySocket: WeakMap<Socket, CertificateCredential | null> = new WeakMap();

export function requestCredential({
  headers,
  socket,
}: IncomingMessage): HttpCredential | CertificateCredential | "missing" | "malformed" {
  const { authorization } = headers;
  if (authorization !== undefined) return parseAuthorization(authorization) ?? "malformed";
  return certificateCredential(socket) ?? "missing";
}

/** The certificate that was used as a credential on this connection, if any. */
export function usedCertificate(socket: Socket): CertificateCredential | undefined {
  return credentialsBySocket.get(socket) ?? undefined;
}

/** The connection's verified client certificate, whether or not it was used as a credential. Null if there is none. */
export function peerCertificate(socket: Socket): CertificateInfo | null {
  const certificate = isTls(socket) && socket.authorized ? socket.getPeerX509Certificate() : undefined;
  return certificate === undefined ? null : certificateInfo(certificate);
}

function certificateCredential(socket: Socket): CertificateCredential | null {
  if (!isTls(socket)) return null;
  const cached = credentialsBySocket.get(socket);
  if (cached !== undefined) return cached;
  const info = peerCertificate(socket);
  const credential = info === null ? null : ({ kind: "certificate", ...info } as const);
  credentialsBySocket.set(socket, credential);
  return credential;
}

function isTls(socket: Socket): socket is TLSSocket {
  return "encrypted" in socket && socket.encrypted === true;
}

// Extracts the credential that a request presents: its Authorization header, or the connection's client certificate.

import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { CERTIFICATE_FAULTS, type CertificateFault } from "../../access/gate.ts";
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
}: IncomingMessage): HttpCredential | CertificateCredential | "missing" | "malformed" | CertificateFault {
  const { authorization } = headers;
  if (authorization !== undefined) return parseAuthorization(authorization) ?? "malformed";
  return certificateCredential(socket) ?? certificateFault(socket) ?? "missing";
}

/** Why the connection's client certificate was not verified, for the message of a 401. */
export function describeCertificateFault(socket: Socket): string | undefined {
  const fault = certificateFault(socket);
  return fault && CERTIFICATE_FAULTS[fault];
}

function certificateFault(socket: Socket): CertificateFault | undefined {
  if (!isTls(socket) || socket.authorized || socket.getPeerX509Certificate() === undefined) return undefined;
  // Despite its declared type, this is the code of OpenSSL's error.
  const code = String(socket.authorizationError);
  if (code === "CERT_HAS_EXPIRED") return "expired-certificate";
  return code === "CERT_NOT_YET_VALID" ? "early-certificate" : "untrusted-certificate";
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

// Extracts the credential that a request presents: its Authorization header, or the connection's client certificate.
import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { type Proof, proofIn } from "./authorization.ts";
import { type CertificateFacts, certificateFacts } from "./certificate-facts.ts";

/** A client certificate signed by the cluster's CA. */
export interface CertificateProof extends CertificateFacts {
  readonly kind: "certificate";
}

/** The header in which an agent sends its id when it asks a master to verify a token. */
export const ASKING_AGENT = "tepui-agent";

const known: WeakMap<Socket, CertificateProof | null> = new WeakMap();

export function shownBy({
  headers,
  socket,
}: IncomingMessage): Proof | CertificateProof | "nothing" | "nonsense" {
  const { authorization } = headers;
  if (authorization !== undefined) return proofIn(authorization) ?? "nonsense";
  return certificateOf(socket) ?? "nothing";
}

/** The certificate that was used as a credential on this connection, if any. */
export function shownOn(socket: Socket): CertificateProof | undefined {
  return known.get(socket) ?? undefined;
}

/** The connection's verified client certificate, whether or not it was used as a credential. Null if there is none. */
export function certificateOn(socket: Socket): CertificateFacts | null {
  const certificate = isTls(socket) && socket.authorized ? socket.getPeerX509Certificate() : undefined;
  return certificate === undefined ? null : certificateFacts(certificate);
}

function certificateOf(socket: Socket): CertificateProof | null {
  const before = known.get(socket);
  if (before !== undefined) return before;
  const facts = certificateOn(socket);
  const proof = facts === null ? null : ({ kind: "certificate", ...facts } as const);
  known.set(socket, proof);
  return proof;
}

function isTls(socket: Socket): socket is TLSSocket {
  return "encrypted" in socket && socket.encrypted === true;
}

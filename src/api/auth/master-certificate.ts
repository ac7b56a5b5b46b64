// Masters have no tokens for each other, so they authenticate requests between them with their server certificates.
import type { IncomingMessage } from "node:http";
import type { TLSSocket } from "node:tls";
import { anyCertificateInfo } from "../../contract/auth/certificate-info.ts";
import type { Trust } from "../../http/client.ts";
import type { ApiContext } from "../context.ts";

/** The TLS settings that present this master's certificate. Null for plain HTTP. */
export function trustAsMaster(context: Pick<ApiContext, "trust" | "ownCertificate">): Trust | null {
  const trust = context.trust();
  return trust && { ...trust, ...context.ownCertificate() };
}

/** A master's certificate has its member id as the common name. Unlike a client's, it has no role. */
export function isFromMaster({ master }: ApiContext, request: IncomingMessage): boolean {
  const socket = request.socket as Partial<TLSSocket>;
  const certificate = socket.authorized === true ? socket.getPeerX509Certificate?.() : undefined;
  const info = certificate === undefined ? null : anyCertificateInfo(certificate);
  return (
    info?.role === "server" &&
    !master.state().revokedCertificates.has(info.id) &&
    master.members().some(({ id }) => id === info.name)
  );
}

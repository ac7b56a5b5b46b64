// An API port that accepts both TLS and plain connections, depending on the first byte.
import { X509Certificate } from "node:crypto";
import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { createServer, type SecureContextOptions, type Server, type TLSSocket } from "node:tls";
import { usedCertificate } from "../../contract/auth/request-credential.ts";
import { type CaReport, offerCaReport } from "../../http/ca-report.ts";
import type { TlsPort } from "../../http/server.ts";
import type { Logger } from "../../kernel/ports.ts";
import { certificateDigest, isIssuedBy, parseBundle } from "./certificates.ts";
import type { TlsFiles } from "./files.ts";
import type { LiveTlsFiles } from "./live-files.ts";

/** The first byte of every TLS connection: the record type of a handshake. */
const HANDSHAKE_RECORD = 0x16;

export interface TlsPortOptions {
  readonly files: LiveTlsFiles;
  /** Selects requests that are served without TLS. By default none are. */
  readonly allowsPlain?: (request: IncomingMessage) => boolean;
  /** Further files whose CAs the port reports. */
  readonly otherFiles?: readonly LiveTlsFiles[];
  readonly logger: Logger;
}

/** A TLS port that can close the connections of revoked client certificates. */
export interface RevocableTlsPort extends TlsPort {
  /** @param isRevoked takes a certificate id */
  closeRevoked(isRevoked: (id: string) => boolean): void;
}

export function createTlsPort({
  files,
  allowsPlain = () => false,
  otherFiles = [],
  logger,
}: TlsPortOptions): RevocableTlsPort {
  const encrypted = new Set<Socket>();
  const report = () => reportCas([files, ...otherFiles].map((each) => each.current()));
  return {
    allowsPlain,
    closeRevoked(isRevoked) {
      for (const socket of encrypted) {
        const certificate = usedCertificate(socket);
        if (certificate === undefined || !isRevoked(certificate.id)) continue;
        logger.info("connection closed: its certificate is revoked", {
          id: certificate.id,
          name: certificate.name,
        });
        socket.destroy();
      }
    },
    open(serve) {
      const serveEncrypted = (socket: Socket): void => {
        encrypted.add(socket);
        offerCaReport(socket, report);
        socket.once("close", () => encrypted.delete(socket));
        serve(socket);
      };
      const server = tlsServer(files, serveEncrypted, logger);
      const sockets = new Set<Socket>();
      return {
        accept(socket) {
          sockets.add(socket);
          socket.on("error", () => socket.destroy());
          socket.once("close", () => sockets.delete(socket));
          peekFirstByte(socket, (first) => {
            if (first === HANDSHAKE_RECORD) server.emit("connection", socket);
            else serve(socket);
          });
        },
        close() {
          for (const socket of sockets) socket.destroy();
        },
      };
    },
  };
}

function reportCas(all: readonly TlsFiles[]): CaReport {
  const cas = all.flatMap(({ cert, ca }) =>
    parseBundle(ca).map((each) => ({
      digest: certificateDigest(String(each)),
      isIssuer: isIssuedBy(new X509Certificate(cert), each),
    })),
  );
  return {
    trusted: cas.map(({ digest }) => digest),
    issuers: cas.filter(({ isIssuer }) => isIssuer).map(({ digest }) => digest),
  };
}

/** A client certificate is optional. If present, it identifies the client. */
function tlsServer(files: LiveTlsFiles, serve: (socket: Socket) => void, logger: Logger): Server {
  const options = { requestCert: true, rejectUnauthorized: false };
  const server = createServer({ ...options, ...contextOf(files.current()) }, serve);
  files.onChange((renewed) => server.setSecureContext(contextOf(renewed)));
  server.on("tlsClientError", (error: Error, socket: TLSSocket) => {
    logger.debug("tls handshake failed", { from: socket.remoteAddress, reason: error.message });
    socket.destroy();
  });
  return server;
}

function contextOf({ cert, key, ca }: TlsFiles): SecureContextOptions {
  return { cert, key, ca, minVersion: "TLSv1.2" };
}

/** Peeks at the first byte without consuming it. */
function peekFirstByte(socket: Socket, onFirstByte: (first: number) => void): void {
  const end = () => socket.destroy();
  const onReadable = () => {
    const bytes = socket.read(1) as Buffer | null;
    if (bytes === null) return;
    socket.off("readable", onReadable).off("end", end);
    socket.unshift(bytes);
    onFirstByte(bytes[0] ?? 0);
  };
  socket.on("readable", onReadable).once("end", end);
}

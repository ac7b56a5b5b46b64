// The masters' network with mutual authentication: frames over TLS 1.3, with certificates signed by the Raft CA. Raft
// requires a member's id to be the certificate's common name or one of its DNS names. Host names are not checked, so
// that a member can move.
import { connect, createServer, type TLSSocket } from "node:tls";
import { readAddress } from "../../kernel/address.ts";
import type { Network, Tracer } from "../../kernel/ports.ts";
import { acceptSocket, dialledConnection, failedDial, listenOn } from "../tcp-network.ts";
import { namesOf, type TlsFiles } from "./files.ts";
import type { LiveTlsFiles } from "./live-files.ts";

/** A connection is closed if its TLS handshake takes longer. */
const TLS_HANDSHAKE_TIMEOUT_MS = 5_000;

/** Renewed certificates apply to new connections. */
export function createTlsNetwork(files: Pick<LiveTlsFiles, "current" | "onChange">, tracer: Tracer): Network {
  return {
    dial(address, handler) {
      const place = readAddress(address, null);
      if (!place.ok) return failedDial(handler, place.error);
      const socket = connect({
        ...settingsOf(files.current()),
        ...place.value,
        checkServerIdentity: () => undefined,
      });
      return dialledConnection(socket, "secureConnect", handler, () => peerNames(socket));
    },
    listen(address, accept) {
      const own = settingsOf(files.current());
      const options = { ...own, requestCert: true, handshakeTimeout: TLS_HANDSHAKE_TIMEOUT_MS };
      const server = createServer(options, (socket) => acceptSocket(socket, accept, () => peerNames(socket)));
      files.onChange((renewed) => server.setSecureContext(settingsOf(renewed)));
      server.on("tlsClientError", (error, socket) => {
        tracer.warn("raft.unknown-peer", { from: socket.remoteAddress, reason: error.message });
        // Node leaves the socket open after a handshake timeout.
        socket.destroy();
      });
      return listenOn(server, address);
    },
  };
}

function settingsOf({ cert, key, ca }: TlsFiles) {
  return { cert, key, ca, minVersion: "TLSv1.3", rejectUnauthorized: true } as const;
}

function peerNames(socket: TLSSocket): readonly string[] {
  const certificate = socket.authorized ? socket.getPeerX509Certificate() : undefined;
  return certificate === undefined ? [] : namesOf(certificate);
}

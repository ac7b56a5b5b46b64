// The masters' network with both sides authenticated: frames over TLS 1.3, every certificate signed by the cluster's own
// authority. A certificate proves its common name and its DNS names; Raft demands that a member's id is among them.
// Names of hosts play no part, so that a member may move.
import { connect, createServer, type TLSSocket } from "node:tls";
import { readAddress } from "../../kernel/address.ts";
import type { Network, Tracer } from "../../kernel/ports.ts";
import { acceptSocket, dialledConnection, failedDial, listenOn } from "../tcp-network.ts";
import { namesOf, type TlsFiles } from "./files.ts";
import type { LiveTlsFiles } from "./live-files.ts";

/** A connection whose TLS handshake is not done by then is closed. */
const TLS_HANDSHAKE_TIMEOUT_MS = 5_000;

/** Renewed certificates count for connections from then on. */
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
        // Node leaves it open when the handshake takes too long.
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

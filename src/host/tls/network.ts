// The masters' network with mutual authentication: frames over TLS 1.3, with certificates signed by the Raft CA. Raft
// requires a member's id to be the certificate's common name or one of its DNS names. Host names are not checked, so
// that a member can move.

import { connect, createServer, type TLSSocket } from "node:tls";
import { throttledWarnings } from "../../http/throttled-warnings.ts";
import { parseAddress } from "../../kernel/address.ts";
import type { Logger, Network } from "../../kernel/ports.ts";
import { acceptSocket, dialedConnection, failedDial, listenOn } from "../net/tcp-network.ts";
import { certificateNames, type TlsFiles } from "./files.ts";
import type { LiveTlsFiles } from "./live-files.ts";

/** A connection is closed if its TLS handshake takes longer. */
const TLS_HANDSHAKE_TIMEOUT_MS = 5_000;

/** Renewed certificates apply to new connections. */
export function createTlsNetwork(files: Pick<LiveTlsFiles, "current" | "onChange">, logger: Logger): Network {
  return {
    dial(address, handler) {
      const target = parseAddress(address, null);
      if (!target.ok) return failedDial(handler, target.error);
      const socket = connect({
        ...tlsOptions(files.current()),
        ...target.value,
        checkServerIdentity: () => undefined,
      });
      return dialedConnection(socket, "secureConnect", handler, () => peerNames(socket));
    },
    listen(address, accept) {
      const settings = tlsOptions(files.current());
      const options = { ...settings, requestCert: true, handshakeTimeout: TLS_HANDSHAKE_TIMEOUT_MS };
      const server = createServer(options, (socket) => acceptSocket(socket, accept, () => peerNames(socket)));
      files.onChange((renewed) => server.setSecureContext(tlsOptions(renewed)));
      const warn = throttledWarnings(logger, () => performance.now());
      server.on("tlsClientError", (error: NodeJS.ErrnoException, socket) => {
        const from = socket.remoteAddress;
        warn(`${from} ${error.code}`, "raft.unknown-peer", { from, reason: error.message });
        // Node leaves the socket open after a handshake timeout.
        socket.destroy();
      });
      return listenOn(server, address);
    },
  };
}

function tlsOptions({ cert, key, ca }: TlsFiles) {
  return { cert, key, ca, minVersion: "TLSv1.3", rejectUnauthorized: true } as const;
}

function peerNames(socket: TLSSocket): readonly string[] {
  const certificate = socket.authorized ? socket.getPeerX509Certificate() : undefined;
  return certificate === undefined ? [] : certificateNames(certificate);
}

// Proxies requests, including event streams, from a standby to the leader.
import type { IncomingMessage, ServerResponse } from "node:http";
import { authorizationFromEnvironment } from "../../../contract/auth/authorization-header.ts";
import { peerCertificate } from "../../../contract/auth/request-credential.ts";
import { requestCluster, type Trust, withoutCertificate } from "../../../http/client.ts";
import { formatForwarded } from "../auth/forwarded-certificate.ts";
import { PROXY_CHECK_MS, PROXY_CONNECT_TIMEOUT_MS } from "./limits.ts";

/** Marks a proxied request, which is never proxied again. */
export const VIA_HEADER = "x-marathon-via";

/** Headers that apply to one connection and must not be forwarded. */
const HOP_BY_HOP = [
  ...["connection", "keep-alive", "transfer-encoding", "upgrade", "te", "trailer", "expect"],
  "content-length",
];

export interface ProxyOptions {
  /** The leader's `host:port`. */
  readonly to: string;
  /** With this process's own client certificate, if it has one. Null for plain HTTP. */
  readonly trust: Trust | null;
  readonly body: Uint8Array;
  /** Ends the request or its stream, because a host that hangs or loses power closes no connections. */
  readonly isReplaced: () => boolean;
}

/** `connect-failed` means that nothing was sent, so a retry is safe. */
export type ProxyResult =
  | { readonly kind: "responded" }
  | { readonly kind: "connect-failed" | "connection-lost"; readonly reason: string };

export function proxyRequest(
  request: IncomingMessage,
  response: ServerResponse,
  { to, trust, body, isReplaced }: ProxyOptions,
): Promise<ProxyResult> {
  return new Promise((resolve) => {
    const certificate = request.headers.authorization === undefined ? peerCertificate(request.socket) : null;
    const headers = {
      ...withoutHopByHop(request.headers),
      ...(certificate && {
        authorization: formatForwarded({ certificate, sender: authorizationFromEnvironment() }),
      }),
      "content-length": body.length,
      [VIA_HEADER]: "tepui",
    };
    const options = { method: request.method ?? "GET", headers, agent: false as const };
    // A request without a credential must not be authenticated as this process.
    const tls = trust === null || certificate !== null ? trust : withoutCertificate(trust);
    const outgoing = requestCluster(`http://${to}${request.url ?? "/"}`, options, undefined, tls);
    let kind: "connect-failed" | "connection-lost" = "connect-failed";
    const timer = setTimeout(() => outgoing.destroy(new Error("connect timeout")), PROXY_CONNECT_TIMEOUT_MS);
    const check = setInterval(
      () => isReplaced() && outgoing.destroy(new Error("it was replaced")),
      PROXY_CHECK_MS,
    );
    outgoing.once("close", () => clearInterval(check));
    outgoing.once("socket", (socket) =>
      socket.once("connect", () => {
        clearTimeout(timer);
        kind = "connection-lost";
      }),
    );
    outgoing.once("response", (upstream) => {
      response.writeHead(upstream.statusCode ?? 502, withoutHopByHop(upstream.headers));
      response.flushHeaders();
      upstream.once("error", () => response.destroy());
      upstream.pipe(response);
      resolve({ kind: "responded" });
    });
    outgoing.once("error", (error) => {
      clearTimeout(timer);
      response.off("close", stop);
      if (response.headersSent) response.destroy();
      resolve({ kind, reason: error.message });
    });
    const stop = (): void => void outgoing.destroy();
    response.once("close", stop);
    outgoing.end(body);
  });
}

function withoutHopByHop(headers: IncomingMessage["headers"]): IncomingMessage["headers"] {
  return Object.fromEntries(Object.entries(headers).filter(([name]) => !HOP_BY_HOP.includes(name)));
}

// Proxies requests, including event streams, from a standby to the leader.
import type { IncomingMessage, ServerResponse } from "node:http";
import { requestCluster, type Trust } from "../../../contract/cluster-request.ts";
import { PASS_ON_TIMEOUT_MS } from "./limits.ts";

/** Marks a proxied request, which is never proxied again. */
export const PASSED_ON = "x-marathon-via";

/** Headers that apply to one connection and must not be forwarded. */
const HOP_BY_HOP = [
  ...["connection", "keep-alive", "transfer-encoding", "upgrade", "te", "trailer", "expect"],
  "content-length",
];

export interface Passing {
  /** The leader's `host:port`. */
  readonly to: string;
  readonly trust: Trust | null;
  readonly body: Uint8Array;
}

/** `unreached` means that nothing was sent, so a retry is safe. */
export type Passed =
  | { readonly kind: "answered" }
  | { readonly kind: "unreached" | "broken"; readonly reason: string };

export function passOn(
  request: IncomingMessage,
  response: ServerResponse,
  { to, trust, body }: Passing,
): Promise<Passed> {
  return new Promise((resolve) => {
    const headers = { ...withoutHops(request.headers), "content-length": body.length, [PASSED_ON]: "tepui" };
    const options = { method: request.method ?? "GET", headers, agent: false as const };
    const outgoing = requestCluster(`http://${to}${request.url ?? "/"}`, options, undefined, trust);
    let kind: "unreached" | "broken" = "unreached";
    const timer = setTimeout(() => outgoing.destroy(new Error("connect timeout")), PASS_ON_TIMEOUT_MS);
    outgoing.once("socket", (socket) =>
      socket.once("connect", () => {
        clearTimeout(timer);
        kind = "broken";
      }),
    );
    outgoing.once("response", (answer) => {
      response.writeHead(answer.statusCode ?? 502, withoutHops(answer.headers));
      response.flushHeaders();
      answer.once("error", () => response.destroy());
      answer.pipe(response);
      resolve({ kind: "answered" });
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

function withoutHops(headers: IncomingMessage["headers"]): IncomingMessage["headers"] {
  return Object.fromEntries(Object.entries(headers).filter(([name]) => !HOP_BY_HOP.includes(name)));
}

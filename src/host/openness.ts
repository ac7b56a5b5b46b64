// Warns if a master or agent accepts unauthenticated requests from the network.
import { isIP } from "node:net";
import type { Tracer } from "../kernel/ports.ts";

export interface Openness {
  readonly what: "master" | "agent";
  readonly listenHost: string;
  /** Which kinds of client must authenticate. */
  readonly asks: Readonly<Record<string, boolean>>;
  /** The flag that enables authentication. */
  readonly closing: string;
}

/** Returns null if all clients must authenticate or the server listens only on loopback. */
export function opennessOf({ what, listenHost, asks, closing }: Openness): string | null {
  const open = Object.keys(asks).filter((whom) => asks[whom] === false);
  if (open.length === 0 || isLoopback(listenHost)) return null;
  const all = open.length === Object.keys(asks).length;
  return (
    `this ${what} is not secured: anyone who can reach it may ${all ? "do everything" : `call it without authentication (${open.join(", ")})`}. ` +
    `Start it with ${closing} FILE to enable authentication (tepui ${what} --help)`
  );
}

export function warnIfOpen(openness: Openness, tracer: Tracer): void {
  const reason = opennessOf(openness);
  if (reason !== null) tracer.warn("unauthenticated access is allowed", { reason });
}

function isLoopback(host: string): boolean {
  return (
    host === "localhost" ||
    host === "::1" ||
    host === "[::1]" ||
    (isIP(host) === 4 && host.startsWith("127."))
  );
}

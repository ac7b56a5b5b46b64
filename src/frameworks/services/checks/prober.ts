// Sends one probe on a new socket: a TCP connect, or an HTTP request of which only the status line is parsed. Raw
// sockets keep thousands of probes per minute cheap.
import { lookup } from "node:dns/promises";
import { connect, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { formatAddress, ipVersionOf } from "../../../kernel/address.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { DNS_CACHE_MS, RESPONSE_BYTES_MAX, STATUS_LINE_CHARACTERS_MAX } from "./limits.ts";
import type { Probe } from "./probes.ts";

export type ProbeResult =
  | { readonly kind: "connected" }
  | { readonly kind: "status"; readonly status: number }
  /** `isHostSilent`: the host neither accepted nor refused the connection. */
  | { readonly kind: "failed"; readonly error: string; readonly isHostSilent?: true };

/** @param taskId for simulations, whose tasks do not listen on ports */
export type Prober = (probe: Probe, taskId?: string) => Promise<ProbeResult>;

const NO_ROUTE_CODES: ReadonlySet<string | undefined> = new Set(["EHOSTUNREACH", "ENETUNREACH", "ETIMEDOUT"]);
const STATUS_LINE = /^HTTP\/\d(?:\.\d)? (\d{3})/;

/** Creates a prober that uses real sockets and caches DNS lookups of agent hostnames. */
export function createProber(): Prober {
  const addresses = new Map<string, { readonly untilMs: number; readonly found: Promise<string> }>();
  const resolve = (host: string, family: 4 | 6): Promise<string> => {
    if (ipVersionOf(host) !== null) return Promise.resolve(host);
    const key = `${family} ${host}`;
    const cached = addresses.get(key);
    if (cached !== undefined && cached.untilMs > performance.now()) return cached.found;
    const found = lookup(host, { family }).then(({ address }) => address);
    addresses.set(key, { untilMs: performance.now() + DNS_CACHE_MS, found });
    return found;
  };
  return async (probe) => {
    try {
      return await sendProbe(probe, await resolve(probe.host, probe.ipVersion));
    } catch (error) {
      return { kind: "failed", error: errorMessage(error) };
    }
  };
}

function sendProbe(probe: Probe, address: string): Promise<ProbeResult> {
  const { port, protocol, timeoutMs } = probe;
  return new Promise((resolve) => {
    const socket = connect({ host: address, port });
    const timer = setTimeout(
      () => close(`no response within ${timeoutMs / 1_000} s`, socket.connecting),
      timeoutMs,
    );
    const close = (reason: string, isHostSilent = false): void => {
      clearTimeout(timer);
      socket.destroy();
      resolve({ kind: "failed", error: reason, ...(isHostSilent && { isHostSilent }) });
    };
    socket.on("error", ({ message, code }: NodeJS.ErrnoException) =>
      close(message, NO_ROUTE_CODES.has(code)),
    );
    if (protocol === "TCP") {
      socket.once("connect", () => {
        resolve({ kind: "connected" });
        close("");
      });
      return;
    }
    // Like Marathon, accept self-signed certificates.
    const stream = protocol === "HTTP" ? socket : connectTls({ socket, rejectUnauthorized: false });
    readStatus(stream, resolve, close);
    stream.write(requestOf(probe));
  });
}

/**
 * Reports the status as soon as it arrives, then drains the response, because servers log an early disconnect as an
 * error.
 */
function readStatus(
  stream: Socket,
  report: (result: ProbeResult) => void,
  close: (reason: string) => void,
): void {
  let text = "";
  let bytes = 0;
  stream.on("data", (chunk: Buffer) => {
    bytes += chunk.length;
    if (text.length < STATUS_LINE_CHARACTERS_MAX) text += chunk.toString("latin1");
    const result = parseStatusLine(text);
    if (result !== undefined) report(result);
    if (bytes > RESPONSE_BYTES_MAX) close("the response is too long");
  });
  stream.on("error", (error) => close(error.message));
  stream.once("close", () => close("the connection was closed without a response"));
}

/** Returns undefined until the status line is complete. */
function parseStatusLine(text: string): ProbeResult | undefined {
  if (!text.includes("\n") && text.length < STATUS_LINE_CHARACTERS_MAX) return undefined;
  const status = STATUS_LINE.exec(text)?.[1];
  return status === undefined
    ? { kind: "failed", error: "the response is not HTTP" }
    : { kind: "status", status: Number(status) };
}

function requestOf({ path, host, port }: Probe): string {
  return [
    `GET ${encodePath(path)} HTTP/1.1`,
    `Host: ${formatAddress({ host, port })}`,
    "User-Agent: tepui-services",
    "Accept: */*",
    "Connection: close",
    "\r\n",
  ].join("\r\n");
}

/** Percent-encodes bytes that are not allowed in a request line. Existing escapes are preserved. */
function encodePath(path: string): string {
  const bytes = [...Buffer.from(path, "utf8")];
  const text = bytes
    .map((byte) => (byte > 0x20 && byte < 0x7f ? String.fromCharCode(byte) : percentEncode(byte)))
    .join("");
  return text.startsWith("/") ? text : `/${text}`;
}

function percentEncode(byte: number): string {
  return `%${byte.toString(16).toUpperCase().padStart(2, "0")}`;
}

// Exports records as syslog messages (RFC 5424) with octet counting, over TCP (RFC 6587) or TLS (RFC 5425).
import { once } from "node:events";
import { connect, isIP, type Socket } from "node:net";
import { addAbortSignal } from "node:stream";
import { finished } from "node:stream/promises";
import { connect as connectTls, createSecureContext, type SecureContext } from "node:tls";
import type { LogCollector } from "../../../contract/task-logs.ts";
import { connectionError } from "../../../http/outgoing/errors.ts";
import { hostnameOf } from "../../../http/outgoing/proxy.ts";
import { loadTrustStore } from "../../../http/outgoing/trust-store.ts";
import type { Clock } from "../../../kernel/ports.ts";
import { SYSLOG_LINGER_MS, SYSLOG_MESSAGE_BYTES_MAX } from "./limits.ts";
import { characterStart } from "./lines.ts";
import type { Attributes, Exporter, LogRecord } from "./model.ts";

/** The facility local0, with the severities info, err and warning. */
const PRIORITIES = { stdout: 134, stderr: 131, tepui: 132 };
/** The syntax requires an enterprise number. Tepui has none, and RFC 5612 reserves this one for examples. */
const DATA_ID = "tepui@32473";

export function syslogExporter(
  collector: LogCollector,
  environment: NodeJS.ProcessEnv,
  clock: Clock,
): Exporter {
  const url = new URL(collector.url);
  const [host, port] = [hostnameOf(url), Number(url.port)];
  const { ca = [], cert, key } = collector;
  let secureContext: SecureContext | undefined;
  return async (records, signal) => {
    if (url.protocol === "syslog+tls:")
      secureContext ??= createSecureContext({
        ca: (await loadTrustStore(environment)).certificates.concat(ca),
        cert,
        key,
      });
    const socket = secureContext
      ? connectTls({ host, port, secureContext, ...(isIP(host) === 0 && { servername: host }) })
      : connect({ host, port });
    try {
      await once(addAbortSignal(signal, socket), secureContext ? "secureConnect" : "connect");
      await deliver(socket, encodeMessages(records), clock);
      return 0;
    } catch (error) {
      throw connectionError(url, null, error, []);
    } finally {
      socket.destroy();
    }
  };
}

/**
 * Syslog has no acknowledgment, so each batch gets a connection. A server closes it after it has read everything, and a
 * server that exits with unread data resets it. The pause reveals a server or a proxy that was closing it anyway.
 */
async function deliver(socket: Socket, messages: string, clock: Clock): Promise<void> {
  let isSent = false;
  socket.write(messages, () =>
    clock.after(SYSLOG_LINGER_MS, () => {
      isSent = !socket.readableEnded;
      socket.end();
    }),
  );
  await finished(socket.resume());
  if (!isSent) throw new Error("the server closed the connection early");
}

function encodeMessages(records: readonly LogRecord[]): string {
  const frames: string[] = [];
  for (const [resource, group] of Map.groupBy(records, (each) => each.resource)) {
    const { origin, data } = encodeResource(resource);
    let [header, headerBytes, previous] = ["", 0, { stream: "", timeMs: 0 }];
    for (const record of group) {
      const { stream, timeMs, text } = record;
      if (stream !== previous.stream || timeMs !== previous.timeMs) {
        header = `<${PRIORITIES[stream]}>1 ${new Date(timeMs).toISOString()} ${origin} - ${stream} ${data} `;
        [headerBytes, previous] = [Buffer.byteLength(header), record];
      }
      for (const part of split(escapeControls(text), SYSLOG_MESSAGE_BYTES_MAX - headerBytes))
        frames.push(`${headerBytes + Buffer.byteLength(part)} ${header}${part}`);
    }
  }
  return frames.join("");
}

function encodeResource(resource: Attributes): { origin: string; data: string } {
  // Allow only safe characters, because servers build file names from these fields.
  const field = (text: string, length: number) => text.replace(/^\.|[^\w.-]/g, "_").slice(0, length) || "-";
  const name = [resource["service.namespace"], resource["service.name"]].filter(Boolean).join(".");
  const parameters = Object.entries(resource).map(
    ([key, value]) => `${key}="${escapeControls(value).replace(/["\\\]]/g, "\\$&")}"`,
  );
  return {
    origin: `${field(resource["host.name"] ?? "", 255)} ${field(name, 48)}`,
    data: `[${DATA_ID} ${parameters.join(" ")}]`,
  };
}

/** A relay could take a control character for the end of a message. The notation is rsyslog's. */
function escapeControls(text: string): string {
  return text.replace(
    /[^\t -\uffff]/g,
    (control) => `#${control.charCodeAt(0).toString(8).padStart(3, "0")}`,
  );
}

function split(text: string, bytesMax: number): readonly string[] {
  if (Buffer.byteLength(text) <= bytesMax) return [text];
  const parts: string[] = [];
  for (let rest = Buffer.from(text); rest.length > 0;) {
    const end = characterStart(rest, bytesMax);
    parts.push(rest.toString("utf8", 0, end));
    rest = rest.subarray(end);
  }
  return parts;
}

// Turns Traefik's access log into lines that each name their service. A line has no query string, no header and no user name,
// because those can hold credentials.
import { BlockList, isIPv6 } from "node:net";
import { promisify } from "node:util";
import { gunzip } from "node:zlib";
import type { LogOwner } from "../../../../contract/task-logs.ts";
import { fieldsAt } from "../../../../kernel/declarations/encoded-fields.ts";
import { MAINTENANCE_SERVICE } from "../../discovery/site-labels.ts";
import type { ProxyRoutes } from "../http/protocol.ts";
import { ACCESS_LOG_BATCH_BYTES_MAX, ACCESS_LOG_FIELD_CHARACTERS_MAX } from "./limits.ts";
import { routerNameOf } from "./trusted-proxies.ts";

/** A request that matched no router has no owner. */
export interface AccessLogEntry extends Partial<LogOwner> {
  /** When the request arrived, in UTC. */
  readonly time: string;
  readonly client: string;
  readonly method: string;
  readonly host: string;
  readonly path: string;
  readonly status: number;
  /** Of the response's body. */
  readonly bytes: number;
  readonly durationMs: number;
  /** `host:port`. Omitted if the proxy has responded itself. */
  readonly instance?: string;
}

/** From OTLP's ExportLogsServiceRequest to the string in each record's body. */
const BODY_FIELDS = [1, 2, 2, 5, 1];

export class AccessLog {
  readonly #trusted = new BlockList();
  readonly #write: (text: string) => void;

  constructor(trustedProxies: readonly string[], write: (text: string) => void) {
    this.#write = write;
    for (const [address = "", prefix] of trustedProxies.map((range) => range.split("/")))
      this.#trusted.addSubnet(address, Number(prefix ?? (isIPv6(address) ? 128 : 32)), familyOf(address));
  }

  /** @param batch the body of Traefik's OTLP request */
  async append(batch: Buffer, { owners = {} }: ProxyRoutes): Promise<void> {
    const message = await promisify(gunzip)(batch, { maxOutputLength: ACCESS_LOG_BATCH_BYTES_MAX });
    const lines = fieldsAt(message.toString("latin1"), BODY_FIELDS).map((body) => {
      const fields = JSON.parse(Buffer.from(body, "latin1").toString());
      const owner = owners[routerNameOf(fields.RouterName ?? "")];
      return `${JSON.stringify({ workload: owner?.workload, namespace: owner?.namespace, ...this.#entryOf(fields) })}\n`;
    });
    this.#write(lines.join(""));
  }

  #entryOf(fields: Readonly<Record<string, unknown>>): AccessLogEntry {
    const text = (name: string) => String(fields[name] ?? "").slice(0, ACCESS_LOG_FIELD_CHARACTERS_MAX);
    const instance = fields.ServiceName === `${MAINTENANCE_SERVICE}@http` ? "" : text("ServiceAddr");
    return {
      time: new Date(text("StartUTC")).toISOString(),
      client: this.#clientOf(String(fields.ClientHost)).slice(0, ACCESS_LOG_FIELD_CHARACTERS_MAX),
      method: text("RequestMethod"),
      host: text("RequestHost"),
      // Java's servers put session IDs after a semicolon.
      path: text("RequestPath").replace(/[?#;].*/s, ""),
      status: Number(fields.DownstreamStatus),
      bytes: Number(fields.DownstreamContentSize),
      durationMs: Math.round(Number(fields.Duration) / 1e6),
      ...(instance !== "" && { instance }),
    };
  }

  /** A visitor can prepend addresses to a trusted proxy's X-Forwarded-For, so the last untrusted one counts. */
  #clientOf(forwardedFor: string): string {
    const addresses = forwardedFor.split(",").map((address) => address.trim());
    return (
      addresses.findLast((address) => !this.#trusted.check(address, familyOf(address))) ?? addresses[0] ?? ""
    );
  }
}

function familyOf(address: string): "ipv4" | "ipv6" {
  return isIPv6(address) ? "ipv6" : "ipv4";
}

// The messages between a proxy of the HTTP ingress and the services: `POST /v2/ingress/sync`.
import type { LogOwner } from "../../../../contract/task-logs.ts";
import { list, number, record, string } from "../../../runtime/records/schemas.ts";
import type { TraefikConfiguration } from "../../discovery/traefik.ts";

export const SYNC_PATH = "/v2/ingress/sync";

export interface ProxyReport {
  /** The value of the secret `http-ingress/key`. */
  readonly key: string;
  readonly taskId: string;
  /** Of the routes that the proxy has. */
  readonly revision: string;
  /** The `time` of the latest response whose routes Traefik has loaded; 0 before the first. */
  readonly loadedAt: number;
  /** The routers that Traefik has disabled. */
  readonly errors: readonly { readonly router: string; readonly message: string }[];
  readonly unusable?: readonly UnusableService[];
  /** Omitted unless they were scraped since the last report. */
  readonly series?: readonly RouterSeries[];
}

/** A Traefik service that has servers, none of which the proxy can use. */
export interface UnusableService {
  readonly service: string;
  readonly reason: string;
  readonly forMs: number;
}

/** One of Traefik's router metrics, summed over the labels that are not listed. */
export interface RouterSeries {
  readonly router: string;
  readonly metric: string;
  /** The status code of a counter, or the upper bound of a bucket. */
  readonly label: string;
  readonly value: number;
}

export const PROXY_REPORT = record<ProxyReport>(
  {
    key: string,
    taskId: string,
    revision: string,
    loadedAt: number,
    errors: list(record({ router: string, message: string }, {})),
  },
  {
    unusable: list(record<UnusableService>({ service: string, reason: string, forMs: number }, {})),
    series: list(record<RouterSeries>({ router: string, metric: string, label: string, value: number }, {})),
  },
);

export interface SyncResponse {
  /** The leader's wall time at which the routes were current. */
  readonly time: number;
  readonly revision: string;
  /** Omitted if the proxy has this revision. */
  readonly routes?: ProxyRoutes;
}

export interface ProxyRoutes {
  readonly configuration: TraefikConfiguration;
  /** PEM, under the names of Traefik's options. */
  readonly certificates: readonly { readonly certFile: string; readonly keyFile: string }[];
  /** Of the ACME account's key. With it, every proxy can respond to every HTTP-01 challenge (RFC 8555, 8.1). */
  readonly thumbprint?: string;
  /** By an agent's address, the `host:port` of the instances on it. */
  readonly machines: Readonly<Record<string, readonly string[]>>;
  /** By the router's name: whose access log its requests belong to. */
  readonly owners?: Readonly<Record<string, LogOwner>>;
}

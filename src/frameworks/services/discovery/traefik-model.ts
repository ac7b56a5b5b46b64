// The parts of Traefik's dynamic configuration that Tepui reads again after it has built them.
import type { Options } from "./traefik-labels.ts";

export interface Router extends Options {
  rule: string;
  service: string;
  entryPoints?: readonly string[];
  middlewares?: readonly string[];
  priority?: number;
  tls?: Options;
}

export interface HealthCheck extends Options {
  readonly path?: string;
  readonly method?: string;
  readonly hostname?: string;
  readonly status?: number;
  readonly headers?: Readonly<Record<string, string>>;
}

export interface LoadBalancer extends Options {
  readonly servers?: readonly { readonly url: string }[];
  readonly healthCheck?: HealthCheck | undefined;
}

export interface HttpConfiguration {
  readonly routers?: Readonly<Record<string, Router>>;
  readonly services?: Readonly<Record<string, { readonly loadBalancer?: LoadBalancer }>>;
  readonly middlewares?: Readonly<Record<string, Options>>;
  readonly serversTransports?: Readonly<Record<string, Options>>;
}

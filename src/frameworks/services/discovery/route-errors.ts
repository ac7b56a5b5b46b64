// The errors for which a change of routes is refused. Stored definitions are read with fewer checks, so that one bad router
// of an earlier release leaves the service's other routers alone.
import { RE2JS } from "re2js";
import { readLabel } from "../../../contract/labels.ts";
import { closestMatch } from "../../../kernel/suggest.ts";
import type { Namespaces } from "../../shared/definitions/namespaces.ts";
import { HTTPS_ENTRY_POINT } from "../ingress/http/proxy-spec.ts";
import type { RunSpec } from "../model.ts";
import type { LabelError } from "./ports.ts";
import { MAINTENANCE_LABEL, REDIRECT_LABEL } from "./site-labels.ts";
import { type AppRoutes, routerLabel, routesOfApp } from "./traefik-app.ts";
import { optionOf, parseBoolean } from "./traefik-labels.ts";
import type { Router } from "./traefik-model.ts";
import { hostsOfRule, STRING } from "./traefik-rules.ts";

/** Which proxies the cluster has: the HTTP ingress, and a Traefik that a user has defined as a service. */
export interface ProxyKinds {
  readonly hasIngress: boolean;
  readonly hasOwn: boolean;
}

/** The least and the most arguments of each matcher of Traefik 3. */
const MATCHERS: Readonly<Record<string, readonly [number, number]>> = {
  ...Object.fromEntries(
    ["ClientIP", "Method", "Host", "HostRegexp", "Path", "PathRegexp", "PathPrefix"].map((name) => [
      name,
      [1, 1],
    ]),
  ),
  Header: [2, 2],
  HeaderRegexp: [2, 2],
  Query: [1, 2],
  QueryRegexp: [1, 2],
};
const MATCHER = new RegExp(`(\\w+)\\s*\\(((?:${STRING.source}|[\\s,])*)\\)`, "g");
/** Labels of Traefik 1, and of features that only Traefik's own providers have. */
const OTHER_PROVIDERS_LABEL =
  /^traefik\.(tcp|udp|tls|([\w-]+\.)?(frontend|backend|port|portIndex|protocol|weight)|http\.middlewares\.[^.]+\.plugin)\b/i;

/** The options that need something which the HTTP ingress lacks, as `optionOf` writes them. */
export const OWN_TRAEFIK_OPTIONS: Readonly<Record<string, string>> = {
  "tls.options": "TLS options",
  "tls.domains": "ACME orders for other names than the hosts",
  "observability.tracing": "tracing",
  serverstransport: "transports",
  passtlsclientcert: "client certificates",
  usersfile: "files",
};

/** Traefik's Swarm and Marathon providers read labels themselves. Without a proxy of Tepui's, these labels may be for them. */
export function isForOtherProvider(
  { labels = {} }: RunSpec["definition"],
  { hasIngress, hasOwn }: ProxyKinds,
): boolean {
  if (hasIngress || hasOwn) return false;
  return Object.keys(labels).some(
    (label) => label.startsWith("TEPUI_DOCKER_") || OTHER_PROVIDERS_LABEL.test(label),
  );
}

export function routeErrors(
  spec: RunSpec,
  namespaces: Namespaces,
  proxies: ProxyKinds,
): readonly LabelError[] {
  const routes = spec.kind === "app" ? routesOfApp(spec.definition, namespaces) : undefined;
  if (routes === undefined) return labelsWithoutRoutes(spec, proxies);
  if (!routes.ok) return routes.error;
  const isOnlyIngress = proxies.hasIngress && !proxies.hasOwn;
  return [...unservedRouters(routes.value, proxies), ...(isOnlyIngress ? labelsForOwnTraefik(spec) : [])];
}

function labelsWithoutRoutes({ kind, definition: { labels = {} } }: RunSpec, { hasIngress }: ProxyKinds) {
  const own = ([REDIRECT_LABEL, MAINTENANCE_LABEL] as const).filter((label) => readLabel(labels, label));
  if (kind === "app") return own.map((label) => ({ label, message: "has no effect without a host" }));
  const others = Object.keys(labels).filter((label) => hasIngress && optionOf(label) !== undefined);
  return [...own, ...others].map((label) => ({
    label,
    message: "has no effect, because pods get no routes",
  }));
}

/** A stored definition with such a label keeps its routes. */
function labelsForOwnTraefik({ definition: { labels = {} } }: RunSpec): readonly LabelError[] {
  return Object.entries(labels).flatMap(([label, value]) => {
    const words = `.${optionOf(label)?.replace(/\[\d+\]/, "")}.`;
    const [, missing] =
      Object.entries(OWN_TRAEFIK_OPTIONS).find(([each]) => words.includes(`.${each}.`)) ?? [];
    if (missing === undefined || value.trim() === "default" || parseBoolean(value) === false) return [];
    return { label, message: `has no effect, because the HTTP ingress has no ${missing}` };
  });
}

/** A user's own Traefik may have other entry points, other providers and another default syntax. */
export function unservedRouters(
  { routers }: AppRoutes,
  { hasIngress, hasOwn }: ProxyKinds,
): readonly LabelError[] {
  const isOnlyIngress = hasIngress && !hasOwn;
  const isAnyServed = routers.values().some(isOnHttps);
  return [...routers].flatMap(([name, router]) => {
    const errors = {
      rule: router.ruleSyntax === "v2" ? undefined : ruleError(router.rule, isOnlyIngress),
      ...(isOnlyIngress && ingressErrors(router, isAnyServed)),
    };
    return Object.entries(errors).flatMap(([option, message]) =>
      message === undefined ? [] : { label: routerLabel(name, option), message },
    );
  });
}

export function isOnHttps({ entryPoints = [] }: Pick<Router, "entryPoints">): boolean {
  return entryPoints.length === 0 || entryPoints.includes(HTTPS_ENTRY_POINT);
}

/** Labels often have a second router on `web` that redirects, which the HTTP ingress does itself. */
function ingressErrors(router: Router, isAnyServed: boolean): Readonly<Record<string, string | undefined>> {
  const missing = (names: readonly string[]) => {
    const name = names.find((each) => /@(?!(http|internal)$)/.test(each));
    return name && `refers to "${name}", but the HTTP ingress has no such provider`;
  };
  if (isOnHttps(router))
    return { service: missing([router.service]), middlewares: missing(router.middlewares ?? []) };
  if (isAnyServed && router.entryPoints?.includes("web")) return {};
  return { entrypoints: `must include ${HTTPS_ENTRY_POINT}, because the HTTP ingress serves only HTTPS` };
}

/** @param isStrict the syntax is that of Traefik 3 */
function ruleError(rule: string, isStrict: boolean): string | undefined {
  for (const [matcher, written = "", list = ""] of rule.matchAll(MATCHER)) {
    const name = Object.keys(MATCHERS).find((each) => each.toLowerCase() === written.toLowerCase());
    if (name === undefined && !isStrict && /^(hostheader|headers(regexp)?)$/i.test(written)) continue;
    if (name === undefined) {
      const nearest = closestMatch(written, Object.keys(MATCHERS));
      return `has the unknown matcher ${written}${nearest === null ? "" : ` (did you mean ${nearest}?)`}`;
    }
    if (name === "Host" && hostsOfRule(matcher) === undefined)
      return `has an invalid host name in ${matcher}`;
    const error = isStrict ? argumentError(name, list.match(STRING) ?? []) : undefined;
    if (error !== undefined) return `has ${error} in ${matcher}`;
  }
  return undefined;
}

/** @param values with their quotes */
function argumentError(name: string, values: readonly string[]): string | undefined {
  const [min = 0, max = 0] = MATCHERS[name] ?? [];
  const last = values.at(-1) ?? "";
  if (values.length < min) return "too few arguments";
  if (values.length > max) return "too many arguments (join several matchers with ||)";
  if (/^Path(Prefix)?$/.test(name) && last[1] !== "/") return "a path that does not start with /";
  try {
    if (name.endsWith("Regexp") && last.startsWith("`")) RE2JS.compile(last.slice(1, -1));
    return undefined;
  } catch {
    return "an invalid regular expression";
  }
}

// Makes allow lists and rate limits see a visitor's address behind a trusted proxy. By default they use the connection's
// address, and with `excludedIPs` they use only X-Forwarded-For, which a direct visitor lacks. So a router with such a
// middleware gets a twin for the requests that have the header. Traefik has removed it from those of untrusted clients.
import type { Options } from "../../discovery/traefik-labels.ts";
import type { HttpConfiguration, Router } from "../../discovery/traefik-model.ts";

/** The names in labels have no tilde. */
const TWIN = "~forwarded";

/** The name of a router as the services know it. @param name as Traefik reports it */
export function routerNameOf(name: string): string {
  return name.replace(/@http$/, "").replace(TWIN, "");
}

export function withTrustedProxies(http: HttpConfiguration, trusted: readonly string[]): HttpConfiguration {
  if (trusted.length === 0) return http;
  const middlewares = { ...http.middlewares };
  const twins = new Map<string, string>();
  const twinOf = (reference: string): string => {
    const name = reference.replace(/@http$/, "");
    if (!twins.has(name)) {
      // Set first, because a chain may contain itself.
      twins.set(name, "");
      const twin = forwardedMiddleware(middlewares[name] ?? {}, trusted, twinsOf);
      if (twin !== undefined) middlewares[name + TWIN] = twin;
      if (twin !== undefined) twins.set(name, name + TWIN);
    }
    return twins.get(name) || reference;
  };
  const twinsOf = (names: readonly string[] = []) =>
    names.some((name) => twinOf(name) !== name) ? names.map(twinOf) : undefined;
  const routers = Object.entries(http.routers ?? {}).flatMap(([name, router]): [string, Router][] => {
    const forwarded = twinsOf(router.middlewares);
    if (forwarded === undefined) return [[name, router]];
    const hasHeader = `Header${router.ruleSyntax === "v2" ? "s" : ""}Regexp(\`X-Forwarded-For\`, \`.\`)`;
    // The default priority is the length of the rule.
    const base = { ...router, priority: router.priority || Buffer.byteLength(router.rule) };
    return [
      [name, { ...base, rule: `(${router.rule}) && !${hasHeader}` }],
      [name + TWIN, { ...base, rule: `(${router.rule}) && ${hasHeader}`, middlewares: forwarded }],
    ];
  });
  return { ...http, routers: Object.fromEntries(routers), middlewares };
}

/** Undefined if the middleware uses no address, or if its labels say how to find it. */
function forwardedMiddleware(
  middleware: Options,
  excludedIPs: readonly string[],
  twinsOf: (names: readonly string[]) => readonly string[] | undefined,
): Options | undefined {
  const [[type, options] = ["", {}]] = Object.entries(middleware as Record<string, Options>);
  const withStrategy = (holder: Options) => {
    const { depth, excludedIPs: own } = (holder.ipStrategy ?? {}) as Options;
    return depth || own ? undefined : { ...holder, ipStrategy: { excludedIPs } };
  };
  const criterion = (options.sourceCriterion ?? {}) as Options;
  const hasDefaultSource = type === "rateLimit" && !criterion.requestHost && !criterion.requestHeaderName;
  if (hasDefaultSource || criterion.ipStrategy !== undefined) {
    const sourceCriterion = withStrategy(criterion);
    return sourceCriterion && { [type]: { ...options, sourceCriterion } };
  }
  if (type === "chain") {
    const middlewares = twinsOf(options.middlewares as readonly string[]);
    return middlewares && { chain: { middlewares } };
  }
  const list = type === "ipAllowList" || type === "ipWhiteList" ? withStrategy(options) : undefined;
  return list && { [type]: list };
}

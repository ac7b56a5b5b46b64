// The routes of two labels of Tepui's own: TEPUI_REDIRECT_FROM and TEPUI_MAINTENANCE. They become ordinary routers and
// middlewares, so a redirected host is claimed and gets its certificate like any other.
import { readLabel } from "../../../contract/labels.ts";
import type { AppDefinition } from "../definitions/types.ts";
import { MAINTENANCE_CHARACTERS_MAX } from "../ingress/traefik/limits.ts";
import type { ServicesState } from "../model.ts";
import type { LabelError } from "./ports.ts";
import type { Options } from "./traefik-labels.ts";
import type { Router } from "./traefik-model.ts";
import { hostsOfRule } from "./traefik-rules.ts";

export const REDIRECT_LABEL = "TEPUI_REDIRECT_FROM";
export const MAINTENANCE_LABEL = "TEPUI_MAINTENANCE";
/** It has no servers, so Traefik responds with 503. A proxy of the HTTP ingress points it at its own page. */
export const MAINTENANCE_SERVICE = "tepui-maintenance";
/** The text of the page follows, in base64url. */
export const MAINTENANCE_PATH = "/maintenance/";

export function isRouteLabel(label: string): boolean {
  return /^\s*traefik\./i.test(label) || label === REDIRECT_LABEL || label === MAINTENANCE_LABEL;
}

interface Redirect {
  /** Of the router and of its middleware. The names in labels have no tilde. */
  readonly name: string;
  readonly router: Router;
  readonly middleware: Options;
}

/** A name leads to the same name with or without `www`, or else to the first host. */
export function redirectsOf(
  { labels }: AppDefinition,
  routers: Iterable<Router>,
  errors: LabelError[],
): readonly Redirect[] {
  const targets = [...routers].flatMap((router) =>
    (hostsOfRule(router.rule) ?? []).flatMap((host) => (host.startsWith("*") ? [] : { host, router })),
  );
  const find = (name: string) => targets.find(({ host }) => host === name);
  return (readLabel(labels, REDIRECT_LABEL) ?? []).flatMap((name, at) => {
    const target = find(name.replace(/^www\./, "")) ?? find(`www.${name}`) ?? targets[0];
    if (target === undefined || find(name) !== undefined) {
      const message = target ? `names ${name}, which the service serves itself` : "needs a host to lead to";
      errors.push({ label: REDIRECT_LABEL, message });
      return [];
    }
    const { service, tls } = target.router;
    const regex = "^https?://[^/]*(.*)$";
    return {
      name: `~redirect-${at + 1}`,
      router: { rule: `Host(\`${name}\`)`, service, ...(tls && { tls }) },
      middleware: { redirectRegex: { regex, replacement: `https://${target.host}$1`, permanent: true } },
    };
  });
}

/**
 * The middleware that turns a request into one for the maintenance page; undefined unless the service is in maintenance.
 * The desired version decides, because the label must not wait for a deployment.
 */
export function maintenanceOf({ desired }: ServicesState, { id }: AppDefinition): Options | undefined {
  const value = readLabel(desired.specs.get(id)?.definition.labels, MAINTENANCE_LABEL);
  if (!value) return undefined;
  const text = Buffer.from(value === true ? "" : value.slice(0, MAINTENANCE_CHARACTERS_MAX));
  return { replacePath: { path: MAINTENANCE_PATH + text.toString("base64url") } };
}

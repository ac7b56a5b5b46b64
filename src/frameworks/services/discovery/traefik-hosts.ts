// The host names whose requests an app's Traefik rules can match.
import { ANY_HOST_NAME } from "../../../kernel/declarations/claims.ts";
import { NO_NAMESPACES } from "../../shared/definitions/namespaces.ts";
import type { AppDefinition } from "../definitions/types.ts";
import type { LabelError } from "./ports.ts";
import { routesOfApp } from "./traefik-app.ts";
import { hostsOfRule } from "./traefik-rules.ts";

/** Reads the labels themselves too, so that a typo in another label does not release the names. */
export function hostNamesOf(app: AppDefinition): readonly string[] {
  const routes = routesOfApp(app, NO_NAMESPACES);
  if (routes === undefined) return [];
  if (!routes.ok) return ruleLabels(app).flatMap(([, rule]) => hostsOfRule(rule) ?? []);
  return [...routes.value.routers.values()].flatMap(({ rule }) => hostsOfRule(rule) ?? ANY_HOST_NAME);
}

/** The rules that can match any host, except for those that `old` already had at the same priority. */
export function rulesWithoutHost(app: AppDefinition, old: AppDefinition | undefined): readonly LabelError[] {
  const routers = (each: AppDefinition | undefined) => {
    const routes = each && routesOfApp(each, NO_NAMESPACES);
    return routes?.ok === true ? [...routes.value.routers] : [];
  };
  const before = new Set(routers(old).map(([, { rule, priority }]) => `${priority} ${rule}`));
  return routers(app)
    .filter(([, { rule, priority }]) => hostsOfRule(rule) === undefined && !before.has(`${priority} ${rule}`))
    .map(([name]) => ({
      label: `traefik.http.routers.${name}.rule`,
      message:
        "could match other namespaces' requests: each alternative needs a Host(`NAME`) or Host(`*.example.com`) that is not negated",
    }));
}

function ruleLabels({ labels }: AppDefinition): readonly (readonly [string, string])[] {
  return Object.entries(labels).filter(([label]) =>
    /^\s*traefik\.http\.routers\.[^.]+\.rule\s*$/i.test(label),
  );
}

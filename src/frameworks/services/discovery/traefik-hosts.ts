// The host names whose requests an app's Traefik rules can match.
import { ANY_HOST_NAME, isHostName } from "../../../kernel/declarations/claims.ts";
import { NO_NAMESPACES } from "../../shared/definitions/namespaces.ts";
import type { AppDefinition } from "../definitions/types.ts";
import type { LabelError } from "./ports.ts";
import { routesOfApp } from "./traefik-app.ts";

/** Undefined if the expression can match any host. */
type Hosts = readonly string[] | undefined;

const STRING = /`[^`]*`|"(?:\\.|[^"\\])*"/g;
const TOKEN = new RegExp(`\\w+\\s*\\((?:${STRING.source}|[\\s,])*\\)|&&|\\|\\||\\S`, "g");
const NESTING_MAX = 100;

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

/** As in Go, `!` binds most tightly, and `&&` more tightly than `||`. What the parser does not know can match any host. */
export function hostsOfRule(rule: string): Hosts {
  const tokens = (rule.match(TOKEN) ?? []).reverse();
  const operands = (operator: string, operand: () => Hosts): readonly Hosts[] => {
    const all = [operand()];
    while (tokens.at(-1) === operator && tokens.pop() !== undefined) all.push(operand());
    return all;
  };
  const either = (depth: number): Hosts => {
    const all = operands("||", () => both(depth));
    return all.includes(undefined) ? undefined : all.flatMap((each) => each ?? []);
  };
  const both = (depth: number): Hosts => operands("&&", () => term(depth)).find((each) => each !== undefined);
  const term = (depth: number): Hosts => {
    const token = depth < NESTING_MAX ? (tokens.pop() ?? "") : "";
    if (token === "!") return void term(depth + 1);
    if (token !== "(") return hostsOfMatcher(token);
    const hosts = either(depth + 1);
    return tokens.pop() === ")" ? hosts : undefined;
  };
  const hosts = either(0);
  return tokens.length === 0 ? hosts : undefined;
}

/** Traefik ignores case and a final dot. Its v2 syntax allows several names. */
function hostsOfMatcher(matcher: string): Hosts {
  if (!/^host\s*\(/i.test(matcher)) return undefined;
  const names = (matcher.match(STRING) ?? []).map((text) =>
    text
      .slice(1, -1)
      .toLowerCase()
      .replace(/\.$/, "")
      .replace(/^\*\*\./, "*."),
  );
  return names.length > 0 && names.every(isHostName) ? names : undefined;
}

// Builds one app's routers, services and middlewares, with the defaults of Traefik's Docker and Marathon providers.
// Every name is prefixed with the app's id, so that no app can redefine another app's objects.
import { err, ok, type Result } from "../../../kernel/result.ts";
import { type Namespaces, namespaceOf } from "../../shared/definitions/namespaces.ts";
import type { AppDefinition } from "../definitions/types.ts";
import { type LabelError, NO_SUCH_PORT, type SelectedPort, selectPort } from "./ports.ts";
import { REDIRECT_LABEL, redirectsOf } from "./site-labels.ts";
import { type Options, parseBoolean, parseHttpLabels, withoutLabelProvider } from "./traefik-labels.ts";
import type { Router } from "./traefik-model.ts";
import { refusedLabels } from "./traefik-namespaces.ts";

interface Service {
  readonly port: SelectedPort;
  readonly scheme: string;
  readonly loadBalancer: Options;
}

/** By the names in the labels. References between the objects are already qualified. */
export interface AppRoutes {
  readonly routers: ReadonlyMap<string, Router>;
  readonly services: ReadonlyMap<string, Service>;
  readonly middlewares: ReadonlyMap<string, Options>;
}

type Kind = keyof AppRoutes;

interface Scope {
  readonly app: AppDefinition;
  readonly objects: Readonly<Record<Kind, ReadonlyMap<string, Options>>>;
  readonly isInNamespace: boolean;
  readonly errors: LabelError[];
}

type ParsedRoutes = Result<AppRoutes, readonly LabelError[]> | undefined;

/** Definitions are immutable, and the proxies ask for all routes twice a second. */
const parsedRoutes = new WeakMap<AppDefinition, Map<string | undefined, ParsedRoutes>>();

/** YAML limits a key to 1,024 characters. */
const ID_CHARACTERS_MAX = 800;

/** The label that defines an option of a router. */
export function routerLabel(name: string, option: string): string {
  return name.startsWith("~") ? REDIRECT_LABEL : `traefik.http.routers.${name}.${option}`;
}

/** An id contains no underscore, so the result identifies both parts. */
export function qualifiedName({ id }: AppDefinition, name: string): string {
  return `${id.slice(1).replaceAll("/", "_")}__${name}`;
}

/**
 * Returns undefined if the app is not exposed. One invalid label rejects all of the app's routes, because the label
 * might be the one that requires authentication.
 */
export function routesOfApp(app: AppDefinition, namespaces: Namespaces): ParsedRoutes {
  const byNamespace = parsedRoutes.getOrInsertComputed(app, () => new Map());
  const namespace = namespaceOf(app.id, namespaces);
  if (!byNamespace.has(namespace)) byNamespace.set(namespace, parseRoutes(app, namespaces));
  return byNamespace.get(namespace);
}

function parseRoutes(app: AppDefinition, namespaces: Namespaces): ParsedRoutes {
  const labels = Object.entries(app.labels).filter(([label]) => /^\s*traefik\./i.test(label));
  const [label = "traefik.enable", enable = "true"] =
    labels.find(([each]) => each.trim().toLowerCase() === "traefik.enable") ?? [];
  if (labels.length === 0 || parseBoolean(enable) === false) return undefined;
  if (parseBoolean(enable) === undefined) return err([{ label, message: "must be true or false" }]);
  if (app.id.length > ID_CHARACTERS_MAX)
    return err([{ label, message: `needs a service name of at most ${ID_CHARACTERS_MAX} characters` }]);
  const parsed = parseHttpLabels(app.labels);
  if (!parsed.ok) return parsed;
  const objects = {
    routers: objectsOf(parsed.value.routers ?? { default: {} }),
    services: objectsOf(parsed.value.services ?? (needsService(parsed.value) ? { default: {} } : {})),
    middlewares: objectsOf(parsed.value.middlewares ?? {}),
  };
  const isInNamespace = namespaceOf(app.id, namespaces) !== undefined;
  const scope: Scope = { app, objects, isInNamespace, errors: [...refusedLabels(app, namespaces)] };
  const routes = {
    routers: buildAll(scope, "routers", buildRouter),
    services: buildAll(scope, "services", buildService),
    middlewares: buildAll(scope, "middlewares", buildMiddleware),
  };
  for (const { name, router, middleware } of redirectsOf(app, routes.routers.values(), scope.errors)) {
    routes.routers.set(name, { ...router, middlewares: [qualifiedName(app, name)] });
    routes.middlewares.set(name, middleware);
  }
  return scope.errors.length === 0 ? ok(routes) : err(scope.errors);
}

function objectsOf(section: unknown): ReadonlyMap<string, Options> {
  return new Map(Object.entries(section as Record<string, Options>));
}

/** False if all routers lead elsewhere, such as to `api@internal`. The app then needs no port. */
function needsService({ routers = { default: {} } }: Options): boolean {
  return [...objectsOf(routers).values()].some(({ service }) => !service);
}

function buildAll<Built>(
  scope: Scope,
  kind: Kind,
  build: (scope: Scope, prefix: string, options: Options) => Built,
): Map<string, Built> {
  const entries = [...scope.objects[kind]];
  return new Map(entries.map(([name, each]) => [name, build(scope, `traefik.http.${kind}.${name}`, each)]));
}

function buildRouter(scope: Scope, prefix: string, options: Options): Router {
  const { middlewares, rule, service, tls } = options as Partial<Router>;
  const [only = "", ...others] = scope.objects.services.keys();
  if (!service && others.length > 0)
    scope.errors.push({
      label: `${prefix}.service`,
      message: "is required if the labels define several services",
    });
  if (rule && !isWellFormedRule(rule))
    scope.errors.push({ label: `${prefix}.rule`, message: "must be a rule such as Host(`example.com`)" });
  return {
    ...options,
    rule:
      rule ||
      `Host(\`${scope.app.id
        .split(/[^a-z0-9]+/)
        .filter(Boolean)
        .join("-")}\`)`,
    service: resolve(scope, "services", `${prefix}.service`, service || only),
    ...(middlewares && { middlewares: resolveMiddlewares(scope, `${prefix}.middlewares`, middlewares) }),
    ...(tls && { tls: withDomainList(tls) }),
  };
}

/** Finds missing quotes and parentheses. Traefik checks the matchers, and disables only that router. */
function isWellFormedRule(rule: string): boolean {
  const shape = rule
    .replaceAll(/`[^`]*`|"(?:\\.|[^"\\])*"/g, "'")
    .replaceAll(/\s/g, "")
    .replaceAll(/\b\w+\('(,')*\)/g, "M");
  const isBalanced = shape.split("(").length === shape.split(")").length;
  return isBalanced && /^[!(]*M\)*((&&|\|\|)[!(]*M\)*)*$/.test(shape);
}

function withDomainList(tls: Options): Options {
  const isDomain = ([key]: readonly [string, unknown]) => key.startsWith("domains[");
  const entries = Object.entries(tls);
  const domains = entries.filter(isDomain).map(([, domain]) => domain);
  return {
    ...Object.fromEntries(entries.filter((each) => !isDomain(each))),
    ...(domains.length > 0 && { domains }),
  };
}

function buildService({ app, errors, isInNamespace }: Scope, prefix: string, options: Options): Service {
  const { server = {}, ...loadBalancer } = (options.loadBalancer ?? {}) as Options;
  const { port: portLabel, scheme = "http" } = server as { port?: string; scheme?: string };
  // By default, Traefik's health check follows a redirect to any address.
  if (isInNamespace && loadBalancer.healthCheck !== undefined)
    loadBalancer.healthCheck = { ...loadBalancer.healthCheck, followRedirects: false };
  const port = selectPort(app, portLabel);
  const label = `${prefix}.loadbalancer.server`;
  if (port === undefined) errors.push({ label: `${label}.port`, message: NO_SUCH_PORT });
  if (!/^(https?|h2c)$/i.test(scheme))
    errors.push({ label: `${label}.scheme`, message: "must be http, https or h2c" });
  return {
    port: port ?? { kind: "undeclared", port: 0 },
    scheme: scheme.toLowerCase(),
    loadBalancer: { passHostHeader: true, ...loadBalancer },
  };
}

function buildMiddleware(scope: Scope, prefix: string, options: Options): Options {
  const { chain, errors } = options as { chain?: { middlewares: string[] }; errors?: { service?: string } };
  if (Object.keys(options).length > 1)
    scope.errors.push({ label: prefix, message: `has several types: ${Object.keys(options).join(", ")}` });
  if (chain !== undefined)
    return {
      chain: { middlewares: resolveMiddlewares(scope, `${prefix}.chain.middlewares`, chain.middlewares) },
    };
  if (errors?.service === undefined) return options;
  return {
    errors: { ...errors, service: resolve(scope, "services", `${prefix}.errors.service`, errors.service) },
  };
}

function resolveMiddlewares(scope: Scope, label: string, names: readonly string[]): readonly string[] {
  return names.map((name) => resolve(scope, "middlewares", label, name));
}

/** A reference to another provider, such as `auth@file`, is left to Traefik. */
function resolve({ app, errors, objects }: Scope, kind: Kind, label: string, reference: string): string {
  const name = withoutLabelProvider(reference);
  if (name.includes("@")) return name;
  if (!objects[kind].has(name))
    errors.push({ label, message: `refers to "${name}", which the labels of this service do not define` });
  return qualifiedName(app, name);
}

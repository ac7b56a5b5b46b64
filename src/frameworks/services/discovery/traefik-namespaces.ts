// The Traefik labels that a service in a namespace may not use. A shared Traefik runs outside the namespace, and would
// use its own network access, files and objects on the service's behalf.
import { type Namespaces, namespaceOf } from "../../shared/definitions/namespaces.ts";
import type { AppDefinition } from "../definitions/types.ts";
import { isHostNetwork } from "../placement/spec-ports.ts";
import { type LabelError, selectPort } from "./ports.ts";
import { optionOf, parseBoolean, withoutLabelProvider } from "./traefik-labels.ts";

interface Context {
  readonly app: AppDefinition;
  readonly namespace: string;
}

/** Returns the reason to refuse the value, if any. */
type Check = (value: string, context: Context) => string | undefined;

const ADDRESS = "it can send Traefik's requests to any address";
const FILE = "it names a file on Traefik's machine";
const OBJECT = "it refers to Traefik's own configuration";

/** By option, in lower case and without the object's name. A new option in traefik-options.ts may need an entry. */
const CHECKS: readonly (readonly [RegExp, Check])[] = [
  [/^middlewares\.forwardauth\./, () => ADDRESS],
  [/^middlewares\.\w+\.usersfile$/, () => FILE],
  [/^routers\.tls\.(options|certresolver)$|\.serverstransport$/, () => OBJECT],
  [/^routers\.(service|middlewares)$|^middlewares\.(chain\.middlewares|errors\.service)$/, checkReferences],
  [/\.server\.port$/, checkPort],
  [/\.healthcheck\.port$/, () => "it can name any port of the agent"],
  // Traefik resolves the path as a URL reference, which may have its own host.
  [/\.healthcheck\.path$/, (path) => (/^\/\/|^[^/]*:/.test(path) ? ADDRESS : undefined)],
  [/\.healthcheck\.followredirects$/, (value) => (parseBoolean(value) === true ? ADDRESS : undefined)],
];

export function refusedLabels(app: AppDefinition, namespaces: Namespaces): readonly LabelError[] {
  const namespace = namespaceOf(app.id, namespaces);
  if (namespace === undefined) return [];
  return Object.entries(app.labels).flatMap(([label, value]) => {
    const [, check] = CHECKS.find(([pattern]) => pattern.test(optionOf(label) ?? "")) ?? [];
    const reason = check?.(value.trim(), { app, namespace });
    if (reason === undefined) return [];
    return { label, message: `is not allowed in namespace '${namespace}', because ${reason}` };
  });
}

/** A name without a provider is the service's own. A namespace's name has no underscore, so the prefix identifies it. */
function checkReferences(list: string, { namespace }: Context): string | undefined {
  const isOwn = (name: string) =>
    !name.includes("@") || (name.startsWith(`${namespace}_`) && /^[^@]+@http$/.test(name));
  const foreign = list
    .split(",")
    .map((name) => withoutLabelProvider(name.trim()))
    .find((name) => !isOwn(name));
  return foreign === undefined ? undefined : `"${foreign}" is outside the namespace`;
}

/** An instance without an address of its own has the agent's. */
function checkPort(port: string, { app }: Context): string | undefined {
  const hasAgentAddress =
    isHostNetwork(app.networks) || app.networks.some(({ name }) => name === "host" || name === "none");
  return hasAgentAddress && selectPort(app, port)?.kind === "undeclared"
    ? "it names a port of the agent that the service does not declare"
    : undefined;
}

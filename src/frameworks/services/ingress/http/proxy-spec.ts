// Identifies the services that run a Traefik with Tepui's routes: the HTTP ingress, whose labels hold its settings, and
// those that users have defined themselves.
import type { KVLabels } from "../../../shared/definitions/types.ts";
import type { DesiredState, RunSpec } from "../../model.ts";

export const HTTP_INGRESS_ID = "/http-ingress";
/** A random value that only the proxies get. A request for the private keys must present it. */
export const PROXY_KEY_SECRET = "http-ingress/key";
export const HTTPS_ENTRY_POINT = "websecure";
/** Names the secret with a certificate chain and its private key. */
export const CERTIFICATE_LABEL = "TEPUI_CERTIFICATE";

const LABEL_PREFIX = "http-ingress.";
const SETTINGS = [
  ...["release", "tokenId", "image", "listen", "agents", "agentAttribute"],
  ...["acme", "acmeDirectory", "acmeCa", "acmeDomainLimit", "certificate"],
  ...["trustedProxies", "proxyProtocol"],
] as const;

/** `release` is the Tepui version that has deployed it. The others are the flags of `tepui ingress --http`. */
export type IngressSettings = { readonly [Name in (typeof SETTINGS)[number]]?: string | undefined };

export function labelsOfSettings(settings: IngressSettings): KVLabels {
  return Object.fromEntries(
    SETTINGS.flatMap((name) => (settings[name] ? [[labelOf(name), settings[name]]] : [])),
  );
}

export function settingsOfLabels(labels: KVLabels = {}): IngressSettings {
  return Object.fromEntries(SETTINGS.map((name) => [name, labels[labelOf(name)]]));
}

function labelOf(name: string): string {
  return name === "certificate" ? CERTIFICATE_LABEL : LABEL_PREFIX + name;
}

export function isHttpIngress({ kind, definition: { id, labels } }: RunSpec): boolean {
  return kind === "pod" && id === HTTP_INGRESS_ID && settingsOfLabels(labels).release !== undefined;
}

/** Undefined unless the HTTP ingress is deployed. */
export function ingressSettingsOf({ specs }: DesiredState): IngressSettings | undefined {
  const spec = specs.get(HTTP_INGRESS_ID);
  return spec && isHttpIngress(spec) ? settingsOfLabels(spec.definition.labels) : undefined;
}

/** Traefik takes its provider's endpoint from a variable, a flag or a file. */
export function isOwnTraefik({ kind, definition }: RunSpec): boolean {
  if (kind !== "app") return false;
  const { env = {}, cmd, args = [], configs = [] } = definition;
  const hasRoute = (text: unknown) => typeof text === "string" && text.includes("/v2/discovery/traefik");
  return (
    hasRoute(env.TRAEFIK_PROVIDERS_HTTP_ENDPOINT) ||
    [cmd, args.join("="), ...configs.map(({ content }) => content)].some(
      (text) => hasRoute(text) && /providers\b[\s\S]*\bendpoint/i.test(text ?? ""),
    )
  );
}

// Migrates deprecated app fields (`ports`, `uris`, `ipAddress`, and the network and port mappings of
// `container.docker`) to their replacements.

import type {
  Artifact,
  Container,
  ContainerPortMapping,
  Network,
} from "../../../shared/definitions/types.ts";
import type { DefinitionSettings } from "../settings.ts";
import type { App, AppHealthCheck, AppResidency, PortDefinition, ReadinessCheck } from "../types.ts";

/** Returns an error message if deprecated fields conflict with their replacements. */
export function findLegacyConflict({
  container,
  ipAddress,
  networks,
  fetch,
  uris,
}: Partial<App>): string | undefined {
  const legacy = container?.docker?.network;
  if (isNonEmpty(uris) && isNonEmpty(fetch)) return "cannot specify both uris and fetch fields";
  if (legacy === "NONE") return "unsupported docker network type NONE";
  if ((legacy !== undefined || ipAddress !== undefined) && isNonEmpty(networks)) {
    return "cannot mix deprecated and canonical network APIs";
  }
  if (isNonEmpty(container?.portMappings) && isNonEmpty(container?.docker?.portMappings)) {
    return "cannot specify both portMappings and docker.portMappings";
  }
  if (container === undefined || !isNonEmpty(ipAddress?.discovery?.ports)) return undefined;
  if (container.type === "DOCKER") return "ipAddress.discovery.ports do not apply for container type DOCKER";
  return isNonEmpty(container.portMappings)
    ? "container.portMappings and ipAddress.discovery.ports must not both be set"
    : undefined;
}

export function isNonEmpty(list: readonly unknown[] | undefined): boolean {
  return list !== undefined && list.length > 0;
}

/** Migrates a partial update without adding fields that it omits. */
export function migratePartialApp(partial: Partial<App>, settings: DefinitionSettings): Partial<App> {
  const { ipAddress: _, ports, uris, ...rest } = partial;
  const fetch = fetchOf(partial);
  const networks = networksOf(partial, settings);
  const container = containerOf(partial);
  const portDefinitions = partial.portDefinitions ?? ports?.map(definitionOf);
  return {
    ...rest,
    ...(fetch === undefined ? {} : { fetch }),
    ...(networks === undefined ? {} : { networks }),
    ...(container === undefined ? {} : { container }),
    ...(portDefinitions === undefined ? {} : { portDefinitions }),
    ...(partial.healthChecks === undefined
      ? {}
      : { healthChecks: partial.healthChecks.map(withDefaultPortIndex) }),
    ...(partial.readinessChecks === undefined
      ? {}
      : { readinessChecks: partial.readinessChecks.map(withDefaultStatusCodes) }),
  };
}

/**
 * Migrates a complete app, and adds the default port if it defines none.
 * @param isUpdate leave the health checks unchanged; otherwise scaling the app would restart it
 */
export function migrateApp(app: App, settings: DefinitionSettings, isUpdate = false): App {
  const partial = migratePartialApp(app, settings);
  const { container: submitted, portDefinitions: definitions, ...rest } = partial;
  const isOnHost = usesHostNetwork(partial.networks);
  const isOnContainerNetwork = partial.networks?.some(({ mode }) => mode !== "host") === true;
  const source = submitted ?? (isUpdate && isOnContainerNetwork ? emptyContainer : undefined);
  const container = source && withMappings(source, isOnHost, definitions?.length ?? 0);
  const residency = hasPersistentVolumes(partial) ? (app.residency ?? defaultResidency) : app.residency;
  const hasPorts = !isUpdate && (isNonEmpty(app.portDefinitions) || container?.portMappings !== undefined);
  return {
    ...rest,
    id: app.id,
    ...(container === undefined ? {} : { container }),
    ...(isOnContainerNetwork
      ? {}
      : { portDefinitions: definitions ?? [{ port: 0, name: "default", protocol: "tcp" }] }),
    ...(residency === undefined ? {} : { residency }),
    ...(hasPorts ? {} : { healthChecks: app.healthChecks ?? [] }),
  };
}

const emptyContainer: Container = { type: "MESOS", volumes: [] };

const defaultResidency: AppResidency = {
  relaunchEscalationTimeoutSeconds: 3600,
  taskLostBehavior: "WAIT_FOREVER",
};

export function hasPersistentVolumes({ container }: Partial<App>): boolean {
  return container?.volumes?.some((volume) => "persistent" in volume) === true;
}

/** The host network is the default. */
export function usesHostNetwork(networks: readonly Network[] | undefined): boolean {
  return !isNonEmpty(networks) || networks?.some(({ mode }) => mode === "host") === true;
}

function fetchOf({ fetch, uris }: Partial<App>): readonly Artifact[] | undefined {
  if (!isNonEmpty(uris)) return fetch;
  return uris?.map((uri) => ({ uri, extract: isArchive(uri), executable: false, cache: false }));
}

const archives = [".tar", ".tar.gz", ".tar.bz2", ".tar.xz", ".gz", ".tgz", ".tbz2", ".txz", ".zip"];

function isArchive(uri: string): boolean {
  const path = uri.replace(/[?#].*$/s, "");
  return archives.some((extension) => path.endsWith(extension));
}

function networksOf(partial: Partial<App>, settings: DefinitionSettings): readonly Network[] | undefined {
  const { container, ipAddress, networks } = partial;
  const legacy = container?.docker?.network;
  if (legacy === undefined && ipAddress === undefined) return networks;
  if (legacy === "HOST") return [{ mode: "host" }];
  const labels = ipAddress?.labels === undefined ? {} : { labels: ipAddress.labels };
  const name = ipAddress?.networkName;
  const isBridge = legacy === "BRIDGE" || (legacy === undefined && name === settings.mesosBridgeName);
  if (isBridge) return [{ mode: "container/bridge", ...labels }];
  return [{ ...(name === undefined ? {} : { name }), mode: "container", ...labels }];
}

function containerOf(partial: Partial<App>): Container | undefined {
  const source = partial.container ?? (partial.ipAddress && emptyContainer);
  if (source === undefined) return undefined;
  const { docker, portMappings, ...rest } = source;
  const { network: _, portMappings: legacyMappings, ...image } = docker ?? { image: "" };
  const mappings = isNonEmpty(portMappings)
    ? portMappings
    : (discoveryMappings(partial) ?? legacyMappings ?? portMappings);
  return {
    ...rest,
    ...(docker === undefined ? {} : { docker: image }),
    ...(mappings === undefined ? {} : { portMappings: mappings }),
  };
}

function discoveryMappings({ ipAddress }: Partial<App>): readonly ContainerPortMapping[] | undefined {
  const ports = ipAddress?.discovery?.ports;
  if (!isNonEmpty(ports)) return undefined;
  return ports?.map(({ number = 0, labels = {}, name, protocol = "tcp" }) => ({
    ...blankMapping,
    containerPort: number,
    labels,
    name,
    protocol,
  }));
}

const blankMapping: ContainerPortMapping = { containerPort: 0, labels: {}, protocol: "tcp", servicePort: 0 };
export const defaultMapping: ContainerPortMapping = { ...blankMapping, name: "default" };

/** @param ports the number of `portDefinitions`; the mappings are padded to that length */
function withMappings(container: Container, isOnHost: boolean, ports: number): Container {
  const { portMappings = [defaultMapping], ...rest } = container;
  if (isOnHost) return rest;
  const missing = Math.max(0, ports - portMappings.length);
  return { ...rest, portMappings: [...portMappings, ...Array.from({ length: missing }, () => blankMapping)] };
}

function definitionOf(port: number): PortDefinition {
  return { port, protocol: "tcp" };
}

function withDefaultPortIndex(check: AppHealthCheck): AppHealthCheck {
  const hasPort = check.port !== undefined || check.portIndex !== undefined;
  return hasPort || check.protocol === "COMMAND" ? check : { ...check, portIndex: 0 };
}

function withDefaultStatusCodes(check: ReadinessCheck): ReadinessCheck {
  return { ...check, httpStatusCodesForReady: check.httpStatusCodesForReady ?? [200] };
}

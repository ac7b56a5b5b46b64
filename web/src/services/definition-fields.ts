// Reads the environment, ports, checks and volumes from the definition of an app, a pod or a job.
import { useView } from "../api/history.ts";
import { formatMemory } from "../format.ts";

interface Volume {
  readonly containerPath?: string;
  readonly name?: string;
  readonly driver?: string;
  readonly hostPath?: string;
  readonly host?: string;
  readonly secret?: string;
  readonly mode?: string;
  readonly persistent?: { readonly size: number };
  readonly external?: { readonly name?: string };
}

interface Port {
  readonly name?: string;
  readonly protocol?: string | readonly string[];
  readonly port?: number;
  readonly containerPort?: number;
  readonly hostPort?: number;
  readonly servicePort?: number;
}

interface Check {
  readonly protocol?: string;
  readonly path?: string;
  readonly command?: { readonly value: string };
  readonly http?: { readonly path?: string };
  readonly tcp?: object;
  readonly exec?: { readonly command?: { readonly shell?: string; readonly argv?: readonly string[] } };
  readonly intervalSeconds?: number;
}

type Environment = Readonly<Record<string, string | { readonly secret: string }>>;

/** The fields of apps, pods, their containers, jobs and their `run`. */
export interface Fields {
  readonly labels?: Readonly<Record<string, string>>;
  readonly name?: string;
  readonly cmd?: string;
  readonly args?: readonly string[];
  readonly ucr?: { readonly image?: { readonly id?: string } };
  readonly env?: Environment;
  readonly environment?: Environment;
  readonly secrets?: Readonly<Record<string, { readonly source: string }>>;
  readonly portDefinitions?: readonly Port[];
  readonly portMappings?: readonly Port[];
  readonly endpoints?: readonly Port[];
  readonly healthChecks?: readonly Check[];
  readonly healthCheck?: Check;
  readonly readinessChecks?: readonly Check[];
  readonly check?: Check;
  readonly volumes?: readonly Volume[];
  readonly configs?: readonly { readonly containerPath: string }[];
  readonly docker?: {
    readonly image?: string;
    readonly parameters?: readonly { readonly key: string; readonly value: string }[];
  };
  readonly container?: Fields;
  readonly containers?: readonly Fields[];
  readonly run?: Fields;
}

export type Row = readonly [name: string, value: string];

/** @param version empty for the current one */
export function useDefinition(id: string, version = "") {
  const result = useView(`definitions/${encodeURIComponent(id)}`, { version });
  // The history passes a definition on without knowing its fields.
  return result as typeof result & { readonly data: { readonly definition: Fields } | null };
}

function partsOf(definition: Fields): readonly Fields[] {
  const { container, containers = [], run } = definition;
  return [definition, container ?? [], containers, run ?? []].flat();
}

/** The rows of a pod's containers start with the container's name. */
function rowsOf(definition: Fields, read: (part: Fields) => readonly Row[]): readonly Row[] {
  return partsOf(definition).flatMap((part) =>
    read(part).map(([name, value]): Row => [part.name === undefined ? name : `${part.name}: ${name}`, value]),
  );
}

function sourceOf({ secrets, run }: Fields, secret: string): string {
  return (run?.secrets ?? secrets)?.[secret]?.source ?? secret;
}

export function environmentRows(definition: Fields): readonly Row[] {
  return rowsOf(definition, ({ env, environment }) =>
    Object.entries(env ?? environment ?? {})
      .sort(([a], [b]) => a.localeCompare(b))
      .map(([name, value]) => [
        name,
        typeof value === "string" ? value : `(secret ${sourceOf(definition, value.secret)})`,
      ]),
  );
}

export function portRows(definition: Fields): readonly Row[] {
  return rowsOf(definition, ({ portDefinitions, portMappings, endpoints }) =>
    (portDefinitions ?? portMappings ?? endpoints ?? []).map((each, index) => {
      const { name = "Unnamed", protocol = "tcp", port, containerPort, hostPort, servicePort = port } = each;
      const parts = [
        containerPort ? `${containerPort}/${protocol}` : `$PORT${index}/${protocol}`,
        hostPort ? `host port ${hostPort}` : [],
        servicePort ? `service port ${servicePort}` : [],
      ];
      return [name, parts.flat().join(", ")];
    }),
  );
}

export function checkRows(definition: Fields): readonly Row[] {
  return rowsOf(definition, ({ healthChecks = [], healthCheck = [], readinessChecks = [], check = [] }) => [
    ...[healthChecks, healthCheck].flat().map((each): Row => ["Health", describeCheck(each)]),
    ...readinessChecks.map((each): Row => ["Readiness", describeCheck(each)]),
    ...[check].flat().map((each): Row => ["Check", describeCheck(each)]),
  ]);
}

function describeCheck({ protocol, path, command, http, exec, intervalSeconds }: Check): string {
  const type = protocol?.replace("MESOS_", "") ?? (http === undefined ? "TCP" : "HTTP");
  const shell = command?.value ?? exec?.command?.shell ?? exec?.command?.argv?.join(" ");
  return `${shell ?? `${type} ${path ?? http?.path ?? ""}`.trim()}, every ${intervalSeconds} s`;
}

export function volumeRows(definition: Fields): readonly Row[] {
  return rowsOf(definition, (part) => [
    ...volumesOf(part).map((each): Row => {
      const access = each.mode === "RO" ? ", read-only" : "";
      return [each.containerPath ?? each.name ?? "", describeVolume(definition, each) + access];
    }),
    ...(part.configs ?? []).map(({ containerPath }): Row => [containerPath, "config file"]),
  ]);
}

/** Includes the volumes in Docker parameters. */
function volumesOf({ volumes = [], docker }: Fields): readonly Volume[] {
  const parameters = (docker?.parameters ?? []).filter(({ key }) => key === "volume" || key === "v");
  const mounted = parameters.flatMap(({ value }) => {
    const [source = "", containerPath] = value.split(":");
    if (containerPath === undefined) return [];
    return source.startsWith("/") ? { containerPath, hostPath: source } : { containerPath, name: source };
  });
  return [...volumes, ...mounted];
}

function describeVolume(definition: Fields, volume: Volume): string {
  const { containerPath, name, secret, persistent, external, host, hostPath = host } = volume;
  if (secret !== undefined) return `secret ${sourceOf(definition, secret)}`;
  if (persistent !== undefined) return `persistent volume of ${formatMemory(persistent.size)}`;
  if (hostPath !== undefined) return `host path ${hostPath}`;
  if (volume.driver === "rbd") return `Ceph volume ${name}`;
  return containerPath === undefined ? "ephemeral volume" : `volume ${external?.name ?? name}`;
}

/** The data that outlives the service or job. */
export function retainedData(definition: Fields) {
  const volumes = partsOf(definition).flatMap(volumesOf);
  const secrets = Object.values(definition.run?.secrets ?? definition.secrets ?? {});
  const named = volumes.filter(
    ({ containerPath, persistent }) => containerPath !== undefined && persistent === undefined,
  );
  return {
    namedVolumes: [...new Set(named.flatMap(({ name, external }) => external?.name ?? name ?? []))],
    persistentVolumes: volumes.flatMap(
      ({ persistent, containerPath, name }) => (persistent && (containerPath ?? name)) ?? [],
    ),
    secrets: [...new Set(secrets.map(({ source }) => source))],
  };
}

// Creates a container from the body of a create request. Nothing is stored until the whole request has been validated.

import { parseStorage } from "../../../contract/container-options/storage.ts";
import { isOnCeph } from "../../../contract/named-volumes.ts";
import { namespaceOfSurvivor, runsDefinition } from "../core/adoption.ts";
import { containerIdOf, launchNumberOf } from "../core/step.ts";
import type { Engine, ResolvedImage } from "../engine.ts";
import type { Caller } from "../http/caller.ts";
import { EngineError, invalid } from "../http/errors.ts";
import type { Container, ContainerDefinition, ContainerMount } from "../model.ts";
import { isBuiltIn } from "../networks/model.ts";
import { findReferenced, withSharedNetwork } from "../networks/shared.ts";
import { portsOf } from "../ports/requests.ts";
import { socketTestOf } from "../socket/mounts.ts";
import type { UploadedMount } from "../uploads/api.ts";
import { agentBindSources, UPLOADED_MOUNTS, withUploads } from "../uploads/mounts.ts";
import type { VolumeSpec } from "../volumes/model.ts";
import { checkClusterName, completeVolume, parseVolumeOptions, randomId } from "../volumes/request.ts";
import type { ContainerConfig, HostConfig } from "./api-types.ts";
import { authorizeCreate } from "./authorization.ts";
import { missingBindMessage } from "./bind-advice.ts";
import { agentsOfClient, hostGatewayOf, isMissing, ownHosts } from "./client-machine.ts";
import { mergeConfig, validateConfig } from "./request/config.ts";
import type { Warn } from "./request/decode.ts";
import { CREATE_REQUEST } from "./request/fields.ts";
import {
  completeHostConfig,
  type RequestedHostConfig,
  splitLogOptions,
  validateRunOptions,
} from "./request/host-config.ts";
import { mountsOf } from "./request/mounts.ts";
import { HOST_GATEWAY } from "./run-options.ts";
import { volumeRequestsOf } from "./task.ts";
import { defaultLimitWarning } from "./time-limits.ts";

interface CreateRequest extends Partial<ContainerConfig> {
  readonly HostConfig?: RequestedHostConfig;
  readonly NetworkingConfig?: { readonly EndpointsConfig?: unknown };
  readonly TepuiUploads?: unknown;
  readonly name?: string;
  readonly platform?: string;
}

export interface CreateOptions {
  readonly name?: string | undefined;
  /** `OS[/ARCHITECTURE[/VARIANT]]` */
  readonly platform?: string | undefined;
  readonly isInternal?: true;
  /** An image that agents pull themselves, instead of one from the catalog. */
  readonly image?: ResolvedImage;
}

interface Context {
  readonly engine: Engine;
  readonly caller: Caller;
  readonly warn: Warn;
}

export async function createContainer(
  engine: Engine,
  caller: Caller,
  body: unknown,
  options: CreateOptions = {},
): Promise<{ readonly container: Container; readonly warnings: readonly string[] }> {
  const warnings = new Set<string>();
  const warn = (warning: string) => void warnings.add(warning);
  const request = CREATE_REQUEST.decode(body, "", warn) as CreateRequest;
  const name = options.name ?? request.name;
  // With the id of an orphan's container, the new container adopts that task.
  const orphan = engine
    .orphans()
    .find(
      (task) => namespaceOfSurvivor(task) === caller.namespace && task.info.name === name?.replace(/^\//, ""),
    );
  const id = orphan === undefined ? randomId(engine.random) : containerIdOf(orphan.info.task_id.value);
  const { definition, volumes } = await define({ engine, caller, warn }, id, request, options);
  if (orphan !== undefined && !runsDefinition(orphan, definition))
    throw new EngineError(
      409,
      `Conflict. The container "/${orphan.info.name}" was lost in a restore, but still runs with another image or command. ` +
        `Stop it first: tepui stop ${orphan.info.task_id.value}`,
    );
  const { NetworkMode, Links = [] } = definition.hostConfig;
  const { namespace, principal: createdBy } = caller;
  const requested = request.NetworkingConfig?.EndpointsConfig ?? {};
  const endpoints = await engine.networks.endpointsFor(namespace, NetworkMode, requested, {
    links: Links,
    warn,
  });
  if (definition.hostConfig.Dns !== undefined && !endpoints.every(isBuiltIn))
    warn(
      "HostConfig.Dns replaces the cluster's name server, so the names of other containers do not resolve",
    );
  for (const { name } of volumeRequestsOf({ namespace, definition })) checkClusterName(name);
  const launchable = { id, namespace, name: name ?? id, createdBy, definition, endpoints };
  await authorizeCreate(engine, caller, launchable, warn);
  for (const volume of volumes.filter(isOnCeph)) await engine.volumes.checkDriver(caller, volume);
  const limitWarning = defaultLimitWarning(engine, launchable);
  if (limitWarning !== undefined) warn(limitWarning);
  if (caller.address === null) await checkBindSources(definition);
  const container = await engine.containers.create(caller, {
    id,
    definition,
    endpoints,
    ...(name === undefined ? {} : { name }),
    // The orphan may end before it is adopted.
    ...(orphan === undefined ? {} : { launches: launchNumberOf(orphan.info.task_id.value) }),
  });
  // Otherwise the next request would find the container stopped, and a `docker stop` would have no effect.
  if (orphan !== undefined) await engine.adoptOrphans();
  await Promise.all(volumes.map((volume) => engine.volumes.ensure(caller, volume)));
  return { container, warnings: [...warnings] };
}

async function define(context: Context, id: string, request: CreateRequest, options: CreateOptions) {
  const { engine, caller, warn } = context;
  const {
    HostConfig = {},
    NetworkingConfig: _networks,
    name: _name,
    platform,
    TepuiUploads = [],
    ...given
  } = request;
  const uploads = UPLOADED_MOUNTS.decode(TepuiUploads, "TepuiUploads", warn) as readonly UploadedMount[];
  if (given.Image === undefined) throw invalid("Image is required to create a container");
  validateConfig(given);
  const hostConfig = completeHostConfig(HostConfig, warn);
  const image = options.image ?? (await engine.images.resolve(caller.namespace, given.Image));
  checkPlatform(given.Image, image.platform, options.platform ?? platform);
  // On the host network, the container has the hostname of its agent.
  const config = mergeConfig(given, image.config, hostConfig.NetworkMode === "host" ? "" : id.slice(0, 12));
  const { volumes, ...storage } = await storageOf(context, config, hostConfig, uploads);
  const isRootDenied = engine.namespaces.current.policies.get(caller.namespace)?.root === "none";
  const definition: ContainerDefinition = {
    imageId: image.id,
    imageReference: image.reference,
    config,
    ...splitLogOptions(hostConfig),
    ...storage,
    ...(await gatewayOf(context, hostConfig)),
    ...(isRootDenied ? { hasNoNewPrivileges: true } : {}),
    ...(options.isInternal ? { isInternal: true } : {}),
  };
  validateRunOptions(definition);
  portsOf(definition);
  return { definition: withSharedNetwork(engine.containers, caller.namespace, definition, given), volumes };
}

/** The 404 makes clients pull the image for that platform. */
function checkPlatform(name: string, actual: string, wanted: string | undefined): void {
  const parts = wanted?.toLowerCase().replace("x86_64", "amd64").replace("aarch64", "arm64").split("/") ?? [];
  if (parts.slice(0, 2).every((part) => actual.split("/").includes(part))) return;
  throw new EngineError(
    404,
    `image with reference ${name} was found but does not match the specified platform: wanted ${wanted}, actual: ${actual}`,
  );
}

async function storageOf(
  { engine, caller, warn }: Context,
  config: ContainerConfig,
  host: HostConfig,
  uploads: readonly UploadedMount[],
) {
  const sources = agentBindSources(host, uploads);
  const isApiSocket = await socketTestOf(engine, caller.namespace, sources);
  const hasBinds = !sources.every(isApiSocket);
  const clientAgents = async () => agentsOfClient(await engine.agents.list(), caller.address, ownHosts());
  const local = hasBinds ? await clientAgents() : [];
  const pins: (readonly string[])[] = local.length === 0 ? [] : [local.map(({ id }) => id)];
  const volumes: VolumeSpec[] = [];
  const specOf = await engine.volumes.specsOf(caller.namespace);
  const requestedMounts = mountsOf(config, host, {
    isLocal: local.length > 0,
    isApiSocket,
    findContainer(reference) {
      const source = findReferenced(engine.containers, caller.namespace, reference);
      if (source.definition.agentIds !== undefined) pins.push(source.definition.agentIds);
      return source;
    },
    useVolume(given) {
      const requested = completeVolume(given, engine.random);
      volumes.push(requested);
      return {
        name: requested.name,
        ...parseVolumeOptions(specOf(requested.name) ?? requested),
      };
    },
  });
  const mounts = withUploads(caller, requestedMounts, uploads);
  const binds = mounts.flatMap(hostPathOf);
  if (!hasBinds && binds.length > 0 && host.VolumesFrom === undefined) {
    const own = await clientAgents();
    if (own.length > 0) pins.push(own.map(({ id }) => id));
  }
  const agentIds = pins[0]?.filter((id) => pins.every((ids) => ids.includes(id)));
  if (agentIds?.length === 0) throw invalid("VolumesFrom combines bind mounts of different machines");
  for (const path of agentIds === undefined ? binds : [])
    warn(`The bind mount of ${path} uses that path on an agent, not on the client's machine`);
  return { mounts, volumes, ...(agentIds === undefined ? {} : { agentIds }) };
}

/** A volume with `o=bind` is a bind mount too. */
function hostPathOf({ Type, Source, options }: ContainerMount): readonly string[] {
  const storage = parseStorage(options?.driverOptions ?? {});
  if (storage.ok && storage.value.type === "bind") return [storage.value.device];
  return Type === "bind" && !options?.isApiSocket ? [Source] : [];
}

async function gatewayOf({ engine, warn }: Context, { ExtraHosts = [] }: HostConfig) {
  if (!ExtraHosts.some((entry) => HOST_GATEWAY.test(entry))) return {};
  const hostGateway = await hostGatewayOf(await engine.agents.list(), ownHosts());
  if (hostGateway !== undefined) return { hostGateway };
  warn("host-gateway in ExtraHosts is ignored: the API's machine has only loopback addresses");
  return {};
}

/** A client on the Unix socket shares the file system of this process. For other clients, the agent checks at the start. */
async function checkBindSources(definition: ContainerDefinition): Promise<void> {
  if (definition.agentIds === undefined) return;
  for (const { Type, Source, options } of definition.mounts)
    if (Type === "bind" && options?.createsSource !== true && (await isMissing(Source)))
      throw invalid(missingBindMessage(definition, Source));
}

// /tepui/v1/volumes: lists, creates, resizes and removes named volumes. The volumes of namespaces, services and jobs are
// authorized by path, like the services themselves, and all others by their owner.

import { firstDenial, serviceRulesOf } from "../../../access/authorizer.ts";
import { namespaceNameOf } from "../../../access/namespaces.ts";
import type { Principal, RequiredPermission } from "../../../contract/auth/permissions.ts";
import {
  RBD_SIZE_MB_DEFAULT,
  VOLUME_SIZE_MB_DEFAULT,
  VOLUMES_PER_TASK_MAX,
  type VolumeInfo,
  type VolumeListing,
  validateVolumeName,
  validateVolumeOptions,
  volumePath,
} from "../../../contract/named-volumes.ts";
import { agentNames, isCalled } from "../../../kernel/agents/name.ts";
import { workloadsOf } from "../../../kernel/built-in/frameworks.ts";
import { type AgentId, asId, type FrameworkId } from "../../../kernel/ids.ts";
import { namespaceOwner, namespacesOfOwner, prefixOf } from "../../../kernel/namespaced-names.ts";
import { shortfallText } from "../../../state/budgets/planned-stops.ts";
import { moveShortfall } from "../../../state/budgets/volumes.ts";
import { builtInPrincipals, isBuiltInPrincipal } from "../../../state/built-in/principal.ts";
import type { ClusterState } from "../../../state/model.ts";
import { scarceRoomOn, type VolumeRoom } from "../../../state/named-volumes/agent-share.ts";
import {
  dataPathOf,
  driverFields,
  findNamedVolume,
  isFree,
  isLeaving,
  liveUsers,
  NAMED_VOLUMES_ROLE,
  volumeStatus,
  volumeSupport,
} from "../../../state/named-volumes/model.ts";
import { isMoving, type MovingVolume, sidesOf } from "../../../state/named-volumes/moves/model.ts";
import { findNamespaceVolume, namespaceOfVolume } from "../../../state/named-volumes/namespaces.ts";
import { mountObstacle } from "../../../state/named-volumes/rbd/model.ts";
import type { NamedVolume, VolumeCommand, VolumeName } from "../../../state/named-volumes/types.ts";
import type { MoveProgressReports } from "../../agents/move-progress.ts";
import { type ApiContext, confirmReply, replyToOutcome, submitCommand } from "../../context.ts";
import { sharedStorageOf } from "../../convert/shared-storage.ts";
import { badRequest, forbidden, type Reply, text, typedJson } from "../../http/reply.ts";
import { ID_CHARACTERS_MAX } from "../../limits.ts";
import { withDefaultNamespace } from "../../network/default-namespace.ts";
import { withFrameworkRights } from "../../network/framework-rights.ts";
import { resolveOwner } from "../../store/request.ts";
import type { Handler, PathRequest, RouteRequest } from "../request.ts";

type Action = "create" | "resize" | "move" | "back up" | "restore" | "remove";

export const listVolumes: Handler<"GET /tepui/v1/volumes"> = (context, request) => {
  const { query, principal, target } = request;
  if (query.has("name")) return listOneVolume(context, request);
  const state = context.master.state();
  const frameworkId = query.get("frameworkId");
  const framework = frameworkId === null ? null : state.frameworks.get(asId<FrameworkId>(frameworkId));
  if (framework === undefined) return confirmReply(context, text(404, "Framework cannot be found"), target);
  const owner = framework === null ? query.get("owner") : (framework.spec.principal ?? "");
  const roles = framework?.spec.roles.map(namespaceNameOf) ?? [];
  const isBuiltIn = workloadsOf(framework?.spec).workloads !== undefined;
  const isSelected = (volume: VolumeName, namespace: string | undefined): boolean => {
    if (framework === null || namespace === undefined) return owner === null || volume.owner === owner;
    return isBuiltIn || roles.includes(namespace);
  };
  const listing: VolumeListing = {
    volumes: [...state.namedVolumes.values()].flatMap((volume) => {
      const namespace = namespaceOfVolume(state, volume);
      return isSelected(volume, namespace) && canViewVolume(context, principal, volume)
        ? volumeInfo(state, volume, namespace, context)
        : [];
    }),
    ...volumeSupport(state),
    ...crowdedAgents(context, principal),
    servicesOwners: builtInPrincipals(state),
    ...(query.get("shared") === "true" && {
      shared: sharedStorageOf(state).filter(
        (each) => (owner ?? each.owner) === each.owner && canViewVolume(context, principal, each),
      ),
    }),
  };
  return confirmReply(context, typedJson(listing), target);
};

/** Resolves the name as the other requests do, and omits what the listing says about agents. */
async function listOneVolume(context: ApiContext, request: PathRequest): Promise<Reply<VolumeListing>> {
  const state = context.master.state();
  const name = requestedName(context, request);
  if ("status" in name) return name;
  const volume = findNamedVolume(state, name);
  const volumes =
    volume !== undefined && canViewVolume(context, request.principal, volume)
      ? [volumeInfo(state, volume, namespaceOfVolume(state, volume), context)]
      : [];
  return await confirmReply(context, typedJson({ volumes, unsupportedAgents: [] }), request.target);
}

export function canViewVolume(
  { gate, master }: ApiContext,
  principal: Principal | null,
  volume: VolumeName,
): boolean {
  const namespace = namespaceOfVolume(master.state(), volume);
  return (
    volume.owner === (principal?.name ?? "") ||
    gate.canView(
      withFrameworkRights(gate, principal, namespace),
      namespace !== undefined || isBuiltInPrincipal(master.state(), volume.owner)
        ? { permission: "view_services", object: { path: volumePath(volume.name) } }
        : { permission: "view_frameworks", object: { principal: volume.owner } },
    )
  );
}

/** Omits the namespaces whose volumes the principal may not view. */
function crowdedAgents(
  context: ApiContext,
  principal: Principal | null,
): Pick<VolumeListing, "crowdedAgents"> {
  const state = context.master.state();
  const isVisible = ({ namespace }: VolumeRoom) =>
    namespace === undefined ||
    canViewVolume(context, principal, { owner: namespaceOwner(namespace), name: `${namespace}/new` });
  const crowded = [...state.agents.values()].flatMap((agent) =>
    scarceRoomOn(state, agent, VOLUMES_PER_TASK_MAX)
      .filter(isVisible)
      .map((room) => ({ agentId: agent.id, ...room })),
  );
  return crowded.length === 0 ? {} : { crowdedAgents: crowded };
}

export const createVolume: Handler<"POST /tepui/v1/volumes"> = (context, request) => create(context, request);
export const createRbdVolume: Handler<"POST /tepui/v1/rbd-volumes"> = (context, request) =>
  create(context, request, "rbd");

async function create(
  context: ApiContext,
  request: RouteRequest<"POST /tepui/v1/volumes">,
  driver?: "rbd",
): Promise<Reply<VolumeInfo>> {
  const body = request.parse();
  if (!body.ok) return body.error;
  const { name, size, agent, driver: field } = body.value;
  if (field === "rbd" && driver === undefined)
    return badRequest("Create a Ceph volume with POST /tepui/v1/rbd-volumes");
  const volume = parseName(context.master.state(), name, request);
  if ("status" in volume) return volume;
  const state = context.master.state();
  const denial = authorize(context, request.principal, volume, "create");
  if (denial !== null) return denial;
  const sizeMb =
    size ?? findNamedVolume(state, volume)?.sizeMb ?? (driver ? RBD_SIZE_MB_DEFAULT : VOLUME_SIZE_MB_DEFAULT);
  const invalid = driver && validateVolumeOptions({ name, sizeMb, driver });
  if (invalid) return badRequest(invalid);
  const agentId = agent === undefined ? null : findAgent(state, agent);
  if (agentId !== null && typeof agentId !== "string") return agentId;
  const limit = size == null ? {} : ({ isLimited: true } as const);
  return await submit(context, request, {
    kind: "create-volume",
    ...volume,
    sizeMb,
    ...limit,
    ...(driver && { driver }),
    agentId,
  });
}

export const resizeVolume: Handler<"PUT /tepui/v1/volumes"> = async (context, request) => {
  const volume = authorizedName(context, request, "resize");
  if ("status" in volume) return volume;
  const body = request.parse();
  if (!body.ok) return body.error;
  return await submit(context, request, { kind: "resize-volume", ...volume, sizeMb: body.value.size });
};

/** Responds with the volume. */
async function submit(
  context: ApiContext,
  request: PathRequest,
  volume: VolumeCommand,
): Promise<Reply<VolumeInfo>> {
  const outcome = await context.master.submit(volume);
  const after = context.master.state();
  const created = findNamedVolume(after, volume);
  const done: Reply<VolumeInfo> =
    created === undefined
      ? text(409, `Volume "${volume.name}" was removed by another request`)
      : typedJson(volumeInfo(after, created, namespaceOfVolume(after, created)));
  return await replyToOutcome(context, outcome, done, request.target);
}

export const removeVolume: Handler<"DELETE /tepui/v1/volumes"> = async (context, request) => {
  const volume = authorizedName(context, request, "remove");
  if ("status" in volume) return volume;
  const createdAt = request.query.get("createdAt")?.trim();
  if (createdAt !== undefined && !/^\d+(\.\d+)?$/.test(createdAt))
    return badRequest('"createdAt" must be the number in the list of volumes');
  const condition = createdAt === undefined ? {} : { createdAt: Number(createdAt) };
  return await submitCommand(context, { kind: "remove-volume", ...volume, ...condition }, request.target);
};

export const setVolumeAside: Handler<"POST /tepui/v1/volumes/set-aside"> = async (context, request) => {
  const volume = authorizedName(context, request, "remove");
  if ("status" in volume) return volume;
  return await submitCommand(context, { kind: "set-volume-aside", ...volume }, request.target);
};

export function requestedName({ master }: ApiContext, request: PathRequest): VolumeName | Reply {
  return parseName(master.state(), request.query.get("name") ?? "", request);
}

export function authorizedName(
  context: ApiContext,
  request: PathRequest,
  action: Action,
): VolumeName | Reply {
  const volume = requestedName(context, request);
  return "status" in volume ? volume : (authorize(context, request.principal, volume, action) ?? volume);
}

/** A name in a namespace needs no owner, unless it means an older volume of another principal than the services. */
export function parseName(
  state: ClusterState,
  given: string,
  { query, principal }: PathRequest,
): VolumeName | Reply {
  const name = withDefaultNamespace(principal, given.trim());
  const owner = resolveOwner(query, principal);
  if (owner.length > ID_CHARACTERS_MAX) return badRequest(`"owner" exceeds ${ID_CHARACTERS_MAX} characters`);
  const error = validateVolumeName(name);
  if (error !== null) return badRequest(error);
  const namespace = prefixOf(name);
  const isOlder = findNamedVolume(state, { owner, name }) !== undefined && principal?.role !== "member";
  if (!state.namespaces.has(namespace) || (isOlder && query.has("owner"))) return { owner, name };
  return { owner: findNamespaceVolume(state, name)?.owner ?? namespaceOwner(namespace), name };
}

/** @param given an agent's id or hostname */
export function findAgent({ agents }: ClusterState, given: string): AgentId | Reply {
  const wanted = given.trim();
  if (agents.has(asId<AgentId>(wanted))) return asId<AgentId>(wanted);
  const [first, second] = [...agents.values()].filter(
    ({ spec, connection }) => connection.kind === "connected" && isCalled(spec, wanted),
  );
  if (first === undefined) return text(404, `No connected agent has the id or hostname "${wanted}"`);
  return second === undefined
    ? first.id
    : badRequest(`Several agents have the hostname "${wanted}": specify an id`);
}

/** Returns the error response, or null. Creating a volume for another principal needs the right to remove its volumes. */
export function authorize(
  { gate, master }: ApiContext,
  principal: Principal | null,
  { owner, name }: VolumeName,
  action: Action,
): Reply | null {
  // A member gets the same response whether or not the namespace exists.
  const isByPath = principal?.role === "member" || namespacesOfOwner(owner).length > 0;
  if (isByPath || (owner !== principal?.name && isBuiltInPrincipal(master.state(), owner))) {
    const path = volumePath(name);
    const denial = path === "/" ? firstDenial(serviceRulesOf(gate.acls(), principal).change) : undefined;
    return denial === undefined
      ? gate.authorize(withFrameworkRights(gate, principal, namespacesOfOwner(owner)[0]), [
          { permission: "change_services", object: { path } },
        ])
      : forbidden(
          `Volume "${name}" has no scope, so only a user who may change all services may ${action} it`,
        );
  }
  const create: RequiredPermission = { permission: "create_volumes", object: { role: NAMED_VOLUMES_ROLE } };
  const destroy: RequiredPermission = { permission: "destroy_volumes", object: { principal: owner } };
  if (action === "remove") return gate.authorize(principal, [destroy]);
  return gate.authorize(
    principal,
    owner === (principal?.name ?? "") && action !== "restore" ? [create] : [create, destroy],
  );
}

export function volumeInfo(
  state: ClusterState,
  volume: NamedVolume,
  namespace: string | undefined,
  { moveProgress, volumeReports }: Pick<ApiContext, "moveProgress" | "volumeReports"> = {},
): VolumeInfo {
  const { name, owner, sizeMb, agentId, createdAt } = volume;
  const names = agentNames(state.agents.get(agentId)?.spec, volume.hostname);
  const users = liveUsers(state, volume).map(({ frameworkId, taskId }) => ({ frameworkId, taskId }));
  const usage = volumeReports?.usageOf(volume);
  return {
    name,
    owner,
    ...(namespace === undefined ? {} : { namespace }),
    sizeMb,
    ...(volume.isLimited && { isLimited: true }),
    ...(usage && { usage }),
    agentId,
    ...names,
    path: dataPathOf(volume),
    createdAt,
    ...volumeStatus(state, volume),
    users,
    ...rbdInfo(state, volume),
    ...(isMoving(volume) && { move: moveInfo(state, volume, moveProgress) }),
    ...(volume.moveFailure !== undefined && { moveFailure: volume.moveFailure }),
  };
}

function rbdInfo(state: ClusterState, volume: NamedVolume): Partial<VolumeInfo> {
  if (volume.rbd === undefined) return {};
  const waitsFor = mountObstacle(state, volume);
  return {
    ...driverFields(state, volume),
    image: `${volume.rbd.pool}/${volume.persistenceId}`,
    ...(isFree(state, volume) && { users: [] }),
    ...(isLeaving(state, volume) && {
      move: { phase: "stopping", agentId: volume.agentId, hostname: volume.hostname },
    }),
    ...(waitsFor && { waitsFor }),
  };
}

function moveInfo(state: ClusterState, volume: MovingVolume, reports: MoveProgressReports | undefined) {
  const { agentId, hostname } = sidesOf(volume).target;
  const progress = reports?.of(volume.move.id);
  const { phase } = volume.move;
  const shortfall = phase === "copying" ? moveShortfall(state, volume) : undefined;
  const budget = shortfall && { budget: shortfallText(shortfall) };
  const names = agentNames(state.agents.get(agentId)?.spec, hostname);
  return { phase, agentId, ...names, ...(progress && { progress }), ...budget };
}

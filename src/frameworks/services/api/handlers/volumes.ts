// `/v2/volumes`, which Marathon does not have: lists persistent volumes, and deletes those that no instance uses.

import type { HostRef } from "../../../../kernel/agents/name.ts";
import { json, notFound, type Reply } from "../../../shared/api/reply.ts";
import { type ApiRequest, idParam } from "../../../shared/api/request.ts";
import { isWithin } from "../../../shared/definitions/paths.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import { agentOfPlace } from "../../../shared/placement/place.ts";
import { settingsOf } from "../../core/settings/settings.ts";
import type { Instance, ServicesState } from "../../model.ts";
import type { ApiContext } from "../context.ts";
import { changeErrorReply } from "../deployment-replies.ts";
import { specOf } from "../render/specs.ts";

export interface VolumeView extends HostRef {
  readonly service: PathId;
  readonly containerPath: string;
  readonly persistenceId: string;
  /** Megabytes. */
  readonly size: number | undefined;
  /** `retained` means that its service was deleted or scaled down. */
  readonly state: "in use" | "retained";
}

export function listVolumes({ services }: ApiContext): Reply {
  const state = services.state();
  return json({ volumes: [...state.instances.values()].flatMap((each) => volumeViews(state, each)) });
}

/** Deletes the retained volumes of a service, or of all services in a group. */
export async function deleteVolumes({ services }: ApiContext, request: ApiRequest): Promise<Reply> {
  const state = services.state();
  const id = idParam(request);
  const retained = [...state.instances.values()].filter(
    ({ goal, specId }) => goal === "Stopped" && (specId === id || isWithin(specId, id)),
  );
  const volumes = retained.flatMap((each) => volumeViews(state, each));
  if (volumes.length === 0) return notFound(`'${id}' has no retained volumes`);
  const ids = retained.map((each) => each.id);
  const killed = await services.kill(ids, { wipe: true });
  return killed.ok ? json({ volumes }) : changeErrorReply(killed.error);
}

function volumeViews(state: ServicesState, instance: Instance): readonly VolumeView[] {
  const { place, goal, specId } = instance;
  const spec = specOf(state, instance);
  if (place === undefined || goal === "Decommissioned") return [];
  return place.volumes.map(({ containerPath, persistenceId }) => ({
    service: specId,
    containerPath,
    persistenceId,
    size:
      spec &&
      settingsOf(spec).persistentVolumes.find((each) => each.containerPath === containerPath)?.info.size,
    ...agentOfPlace(place),
    state: goal === "Stopped" ? "retained" : "in use",
  }));
}

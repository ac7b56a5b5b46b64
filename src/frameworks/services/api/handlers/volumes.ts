// `/v2/volumes`, which Marathon does not have: lists persistent volumes, and deletes those that no instance uses.

import { json, notFound } from "../../../shared/api/reply.ts";
import { type ApiRequest, idParam } from "../../../shared/api/request.ts";
import { isWithin } from "../../../shared/definitions/paths.ts";
import { agentOfPlace } from "../../../shared/placement/place.ts";
import { settingsOf } from "../../core/settings/settings.ts";
import type { Instance, ServicesState } from "../../model.ts";
import type { ApiContext } from "../context.ts";
import { changeErrorReply } from "../deployment-replies.ts";
import { specOf } from "../render/specs.ts";
import type { ReplyTo, VolumeView } from "../responses.ts";

export function listVolumes({ services }: ApiContext): ReplyTo<"GET /v2/volumes"> {
  const state = services.state();
  return json({ volumes: [...state.instances.values()].flatMap((each) => volumeViews(state, each)) });
}

/** Deletes the retained volumes of a service, or of all services in a group. */
export async function deleteVolumes(
  { services }: ApiContext,
  request: ApiRequest,
): Promise<ReplyTo<"DELETE /v2/volumes/{id+}">> {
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

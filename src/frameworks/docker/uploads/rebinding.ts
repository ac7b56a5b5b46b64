// Docker resolves a bind mount when its container starts. By then a symlink may have another target, or another container
// may have mounted the enclosing directory, so the proxy sends the mounts again.

import { authorizeLaunch } from "../containers/authorization.ts";
import { createContainer } from "../containers/create.ts";
import type { Call, Reply } from "../http/route.ts";
import type { Container } from "../model.ts";
import { userRequestOf } from "../state/audit.ts";
import type { UploadedMount } from "./api.ts";
import { collectMirror } from "./collect.ts";
import { UPLOADED_MOUNTS, withUploads } from "./mounts.ts";

export async function replaceMounts({ engine, caller, query, json }: Call): Promise<Reply> {
  const { TepuiUploads = [] } = await json();
  const uploads = UPLOADED_MOUNTS.decode(
    TepuiUploads,
    "TepuiUploads",
    () => undefined,
  ) as readonly UploadedMount[];
  const container = engine.containers.find(caller.namespace, query.get("container") ?? "");
  const { id, name, definition: before } = container;
  const kept = before.mounts.filter(
    ({ options: { within } = {} }) => !uploads.some(({ Target }) => Target === within),
  );
  const definition = { ...before, mounts: withUploads(caller, kept, uploads) };
  engine.checkRoom(caller.namespace);
  await authorizeLaunch(engine, caller, { ...container, definition });
  const current = engine.containers.find(caller.namespace, id).definition;
  await engine.containers.update(
    id,
    { definition: { ...current, mounts: definition.mounts } },
    userRequestOf(caller, "updated container", name),
  );
  for (const volume of await engine.volumes.list(caller))
    if (volume.uploads?.copies.length === 0 && before.mounts.some(({ Name }) => Name === volume.name))
      await collectMirror(engine, caller, volume);
  return { status: 204 };
}

/** Only a launch creates a volume. For a container that has its layer already, a second one does, which the volume draws to the same agent. */
export async function placeVolume(
  { engine, caller }: Call,
  { definition }: Container,
  Source: string,
): Promise<void> {
  const Mounts = [{ Type: "volume", Source, Target: "/dev/.upload", VolumeOptions: { NoCopy: true } }];
  const body = {
    Image: definition.imageId,
    User: definition.config.User,
    Cmd: ["true"],
    HostConfig: { Mounts, NetworkMode: "none" },
  };
  const image = {
    id: definition.imageId,
    reference: definition.imageReference,
    config: {},
    platform: "linux",
  };
  const { container } = await createContainer(engine, caller, body, { isInternal: true, image });
  try {
    await engine.containers.ensureLayer(caller, container.id);
  } finally {
    await engine.containers.remove(caller, container.id, { force: true, volumes: false });
  }
}

// GET /system/df: the disk space of the namespace's images, containers and volumes.
import { sizesOf } from "../containers/list.ts";
import { summaryView } from "../containers/views.ts";
import { invalid } from "../http/errors.ts";
import type { Call, Reply } from "../http/route.ts";
import { imageSummary } from "../images/views.ts";
import { volumeView } from "../volumes/routes.ts";

const SECTIONS: Readonly<Record<string, (call: Call) => Promise<object>>> = {
  image: images,
  container: containers,
  volume: volumes,
  "build-cache": async () => ({ BuildCache: [] }),
};

export async function diskUsage(call: Call): Promise<Reply> {
  const types = call.query.has("type") ? new Set(call.query.getAll("type")) : Object.keys(SECTIONS);
  const readers = [...types].map((type) => {
    const read = Object.hasOwn(SECTIONS, type) ? SECTIONS[type] : undefined;
    if (read === undefined) throw invalid(`unknown object type: ${type}`);
    return read;
  });
  let body = { LayersSize: 0, Images: null, Containers: null, Volumes: null, BuildCache: null };
  for (const section of await Promise.all(readers.map((read) => read(call)))) body = { ...body, ...section };
  return { status: 200, body };
}

function visibleContainers({ engine, caller }: Call) {
  return engine.containers.list(caller.namespace).filter(({ definition }) => !definition.isInternal);
}

/** The catalog does not record which layers images share, so each image counts in full. */
async function images(call: Call): Promise<object> {
  const all = await call.engine.images.client.list({ namespace: call.caller.namespace });
  const users = Map.groupBy(visibleContainers(call), ({ definition }) => definition.imageId);
  return {
    LayersSize: all.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
    Images: all.map((image) => ({
      ...imageSummary(image, call.version),
      SharedSize: 0,
      Containers: users.get(image.id)?.length ?? 0,
    })),
  };
}

async function containers(call: Call): Promise<object> {
  const { engine, caller } = call;
  const all = visibleContainers(call);
  const sizeOf = await sizesOf(engine, caller.namespace, all);
  const now = engine.clock.wallMs();
  return { Containers: all.map((each) => ({ ...summaryView(each, now), ...sizeOf(each) })) };
}

/** A size of -1 means unknown. */
async function volumes({ engine, caller }: Call): Promise<object> {
  const all = await engine.volumes.list(caller);
  const users = engine.volumes.usersOf(caller.namespace);
  const Volumes = all.map((volume) => {
    const RefCount = Math.max(users.get(volume.name)?.length ?? 0, volume.placed?.users.length ?? 0);
    return {
      ...volumeView(volume, caller),
      UsageData: { RefCount, Size: volume.placed === undefined ? 0 : -1 },
    };
  });
  return { Volumes };
}

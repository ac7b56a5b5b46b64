// Finds the images that no volume has. Restored masters learn of a newer volume only from its agent, which may be lost.
import type { Principal } from "../../contract/auth/permissions.ts";
import { type CephInfo, volumePath } from "../../contract/named-volumes.ts";
import type { OrphanImage } from "../../kernel/volumes/rbd.ts";
import type { ClusterState } from "../../state/model.ts";
import { allImages, imagePrefix } from "../../state/named-volumes/rbd/model.ts";
import type { CephConfig } from "../../state/named-volumes/types.ts";
import { AWAITS_AGENTS, isRestoring } from "../../state/restore/model.ts";
import type { ApiContext } from "../context.ts";
import { openCephAccess } from "./access.ts";
import { cephAgents, NO_CEPH_AGENT, runCephTask } from "./agent-tasks.ts";
import { CEPH_AGENTS_TRIED_MAX, CEPH_CHECK_MS_MAX } from "./limits.ts";

export async function findOrphans(
  context: ApiContext,
  principal: Principal | null,
  config: CephConfig,
): Promise<NonNullable<CephInfo["orphans"]>> {
  const { master, secrets, gate } = context;
  const [state, access] = [master.state(), openCephAccess(config, secrets)];
  if (typeof access === "string") return { error: access };
  if (isRestoring(state)) return { error: AWAITS_AGENTS };
  const task = {
    do: "find-orphans",
    pool: config.pool,
    prefix: imagePrefix(state),
    known: knownImages(state),
    access,
  } as const;
  const agents = cephAgents(state).slice(0, CEPH_AGENTS_TRIED_MAX);
  const verdicts = await Promise.all(
    agents.map((agent) => runCephTask(context, agent, task, CEPH_CHECK_MS_MAX)),
  );
  const found = verdicts.find(({ orphans }) => orphans !== undefined)?.orphans;
  if (found === undefined) return { error: verdicts[0]?.reason || NO_CEPH_AGENT };
  // A volume may have been created or adopted during the search.
  const known = new Set(knownImages(master.state()));
  const mayView = ({ volume }: OrphanImage) =>
    !volume || gate.canView(principal, { permission: "view_services", object: { path: volumePath(volume) } });
  const images = found.images.filter((each) => !known.has(each.image) && mayView(each));
  return { count: found.count - (found.images.length - images.length), images };
}

function knownImages(state: ClusterState): readonly string[] {
  return [
    ...allImages(state).map(({ place }) => place.persistenceId),
    ...(state.ceph?.discarded ?? []).map(({ image }) => image),
  ];
}

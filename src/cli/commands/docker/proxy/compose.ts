// Adjusts the list of containers from which Compose decides what to do.
import { posix } from "node:path";
import { UPLOAD_DRIVER } from "../../../../frameworks/docker/uploads/api.ts";
import { isSystemPath } from "../../../../frameworks/docker/uploads/system-paths.ts";
import { type Call, relay, respond, send } from "./forward.ts";
import { readJson } from "./upstream.ts";

const CONFIG_HASH = "com.docker.compose.config-hash";

export interface Summary {
  readonly Id: string;
  readonly State?: string;
  readonly Labels?: Readonly<Record<string, string>>;
  readonly Mounts?: readonly { readonly Type: string; readonly Source: string; readonly Driver?: string }[];
}

export async function listForCompose(call: Call): Promise<void> {
  const received = await send(call);
  if (received.statusCode !== 200) return await relay(call, received);
  // `up` and `start` list the containers to start with this filter. The other commands also ask for the hash.
  const filters = new URL(call.request.url ?? "", "http://docker").searchParams.get("filters") ?? "";
  const isForStart = filters.includes("com.docker.compose.oneoff=False") && !filters.includes(CONFIG_HASH);
  const containers = await Promise.all(
    (await readJson<readonly Summary[]>(received)).map(async (container) => ({
      ...withOwnMounts(call, container),
      ...(isForStart && (await isStale(call, container)) && { State: "exited" }),
    })),
  );
  respond(call.response, 200, containers, received.headers);
}

/**
 * When Compose recreates a container, it copies bind mounts from this list into its request. Another user could label a
 * container as the project's, and so have any file of this machine uploaded. Compose therefore sees only its own mounts.
 */
function withOwnMounts({ tracker }: Call, container: Summary): Summary {
  const tracked = tracker.get(container.Id);
  const own = (tracked?.request?.binds ?? tracked?.uploads ?? []).map(({ source }) => source);
  const Mounts = container.Mounts?.filter(
    ({ Type, Source }) =>
      Type.toLowerCase() !== "bind" || own.includes(Source) || isSystemPath(posix.resolve("/", Source)),
  );
  // Another machine with the same paths has the same hash, but this one's edits would not arrive in its container.
  const isForeign =
    tracked === undefined &&
    foreignSources(container).length > 0 &&
    container.Labels?.[CONFIG_HASH] !== undefined;
  return {
    ...container,
    ...(Mounts && { Mounts }),
    ...(isForeign && { Labels: { ...container.Labels, [CONFIG_HASH]: "another machine" } }),
  };
}

/** For a container that this proxy does not know. */
export function foreignSources({ Mounts = [] }: Pick<Summary, "Mounts">): readonly string[] {
  return Mounts.flatMap(({ Driver, Source }) => (Driver === UPLOAD_DRIVER ? Source : []));
}

/**
 * Uploads the pending edits of a running container, for which `up` sends no request at all. If some cannot arrive, Compose is
 * made to start the container, and the response to that has the reason.
 */
async function isStale({ tracker, reports }: Call, { Id, State }: Summary): Promise<boolean> {
  if (State !== "running") return false;
  return await tracker.sync(Id, { purpose: "follow" }).then(
    (notices) => reports.unreported(notices).length > 0,
    () => true,
  );
}

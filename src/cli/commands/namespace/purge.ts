// `tepui namespace rm --purge`: deletes what a namespace owns through the APIs that created it. Each round starts from the
// masters' list, so an interrupted purge can be run again.
import { constants } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { describeRemains, REMAIN_KINDS, type Remain } from "../../../kernel/declarations/remains.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { AccessDeniedError } from "../../client/http.ts";
import { clusterTarget, operatorUpdate, queryLeader, sendToLeader } from "../../client/masters.ts";
import { createServicesClient, NotFoundError, type ServicesClient } from "../../client/services.ts";
import { fetchTasks } from "../../client/tasks.ts";
import { stopTask } from "../task/stop.ts";
import { openDockerSession } from "./docker-session.ts";
import { fetchRemains, type RemoveFlags } from "./removal.ts";

/** The tasks' data is about to be deleted, so they need no grace period. */
const { SIGKILL } = constants.signals;
const ROUND_MS = 1_000;
/** Without any progress. Longer than the usual grace periods of tasks. */
const PURGE_STALL_MS = 120_000;

/** @throws Error that lists what remains, and why */
export async function purge(namespace: string, flags: RemoveFlags): Promise<void> {
  const remove = createRemover(namespace, flags);
  let [fewest, deadlineMs] = [Infinity, Infinity];
  for (;;) {
    const { remains = [] } = (await fetchRemains(namespace, flags)) ?? {};
    if (remains.length === 0) return;
    if (remains.length < fewest) [fewest, deadlineMs] = [remains.length, performance.now() + PURGE_STALL_MS];
    const errors = new Set<string>();
    const note = (error: unknown): void => {
      if (error instanceof AccessDeniedError) throw error;
      // An object can be in use by one that is still stopping.
      if (!(error instanceof NotFoundError)) errors.add(errorMessage(error));
    };
    await stopOrphans(namespace, flags).catch(note);
    for (const remain of REMAIN_KINDS.flatMap((kind) => remains.filter((each) => each.kind === kind)))
      await remove(remain).catch(note);
    if (performance.now() > deadlineMs) {
      const left = `namespace ${namespace} still has ${describeRemains(remains).join("; ")}. Run the command again to continue`;
      throw new Error([left, ...errors].join("\n"));
    }
    await sleep(ROUND_MS);
  }
}

/** A restore has lost their definitions, so no deletion of one would stop them. */
async function stopOrphans(namespace: string, flags: RemoveFlags): Promise<void> {
  const { orphans } = await queryLeader("/tepui/v1/history/orphans", clusterTarget(flags));
  const ids = new Set(
    orphans.flatMap(({ type, state, id }) => (type === "task" && state === "orphan" ? id : [])),
  );
  if (ids.size === 0) return;
  const tasks = await fetchTasks(clusterTarget({ ...flags, namespace }));
  await Promise.all(
    tasks.filter(({ id, isOver }) => ids.has(id) && !isOver).map((task) => stopTask(task, SIGKILL)),
  );
}

function createRemover(namespace: string, flags: RemoveFlags): (remain: Remain) => Promise<unknown> {
  let client: ServicesClient | undefined;
  let session: Awaited<ReturnType<typeof openDockerSession>> | undefined;
  const connect = async () => (client ??= await createServicesClient(flags));
  const services = async (path: string) => (await connect()).send("DELETE", path);
  const docker = async (path: string) => {
    session ??= await openDockerSession(await connect(), namespace);
    await session(path);
  };
  const masters = (path: string, query: Record<string, string>) =>
    sendToLeader(clusterTarget(flags), "DELETE", `/tepui/v1/${path}?${new URLSearchParams(query)}`);
  return ({ kind, name, id = "" }) => {
    const escaped = encodeURIComponent(name);
    const removers: Record<Remain["kind"], () => Promise<unknown>> = {
      "Kubernetes clusters": () => services(`/v2/kubernetes/${name}?volumes=true`),
      "Swarm services": () => docker(`/services/${escaped}`),
      services: () => services(`/v2/groups/${namespace}?force=true`),
      jobs: () => services(`/v1/jobs/${name}?stopCurrentJobRuns=true`),
      frameworks: () => operate({ type: "TEARDOWN", teardown: { framework_id: { value: id } } }, flags),
      "Docker containers": () => docker(`/containers/${escaped}?force=true`),
      // They end with their container or framework.
      tasks: () => Promise.resolve(),
      "retained volumes": () => services(`/v2/volumes${name}`),
      "Docker configs": () => docker(`/configs/${escaped}`),
      secrets: () => services(`/v2/secrets/${name}`),
      "Docker volumes": () => docker(`/volumes/${escaped}`),
      "Docker networks": () => docker(`/networks/${escaped}`),
      volumes: () => masters("volumes", { name, owner: id }),
      images: () => masters("images", { reference: id, force: "true", namespace }),
      networks: () => masters("networks", { name }),
      reservations: () => unreserve(id, name.slice(0, name.indexOf(" ")), flags),
      stores: () => masters(`stores/${encodeURIComponent(name.slice(id.length + 1))}`, { owner: id }),
      "store entries": () => deleteEntry(id, name.slice(id.length + 1), flags),
    };
    return removers[kind]();
  };
}

/** @param location `STORE/KEY` */
function deleteEntry(owner: string, location: string, flags: RemoveFlags): Promise<unknown> {
  const [store = "", ...key] = location.split("/");
  const path = `/tepui/v1/stores/${encodeURIComponent(store)}?${new URLSearchParams({ owner })}`;
  return sendToLeader(clusterTarget(flags), "POST", path, { delete: [key.join("/")] });
}

interface Reserved {
  readonly role?: string;
  readonly reservation?: object;
  readonly disk?: { readonly persistence?: object };
  readonly reservations?: readonly { readonly type: string }[];
}

/** A persistent volume becomes a plain reservation first, which the next round releases. */
async function unreserve(agentId: string, role: string, flags: RemoveFlags): Promise<void> {
  const { slaves } = (await queryLeader(`/slaves?slave_id=${agentId}`, clusterTarget(flags))) as {
    readonly slaves: readonly {
      readonly reserved_resources_full: Readonly<Record<string, readonly Reserved[]>>;
    }[];
  };
  // The endpoint writes both formats of a reservation, and an operation accepts only one.
  const reserved = (slaves[0]?.reserved_resources_full[role] ?? []).map(
    ({ role: _role, reservation: _reservation, ...resource }) => resource,
  );
  const resources = reserved.filter(({ reservations }) => reservations?.at(-1)?.type === "DYNAMIC");
  const volumes = reserved.filter(({ disk }) => disk?.persistence !== undefined);
  const agent_id = { value: agentId };
  if (volumes.length > 0)
    await operate({ type: "DESTROY_VOLUMES", destroy_volumes: { agent_id, volumes } }, flags);
  else if (resources.length > 0)
    await operate({ type: "UNRESERVE_RESOURCES", unreserve_resources: { agent_id, resources } }, flags);
}

function operate(call: object, flags: RemoveFlags): Promise<void> {
  return operatorUpdate(call, clusterTarget(flags), { idempotent: false, checkWith: "tepui namespace rm" });
}

// Turns the bind mounts of a Swarm service into volumes, and fills them before its first task starts.
import { posix } from "node:path";
import { finished } from "node:stream/promises";
import { hasStatus } from "../../../../frameworks/docker/http/errors.ts";
import { TIME_FILES } from "../../../../frameworks/docker/uploads/system-paths.ts";
import { bindsOf, fieldsOf, listOf, lookUp } from "./binds.ts";
import { isSuccess, sendWithUploads, syncPlanned } from "./create.ts";
import { type Call, readObject, relay, respond, send } from "./forward.ts";
import type { Plan } from "./plan.ts";
import { serviceKey } from "./tracker.ts";
import { readJson } from "./upstream.ts";

type Fields = Readonly<Record<string, unknown>>;

function containerOf(spec: unknown): Fields {
  return fieldsOf(fieldsOf(fieldsOf(spec).TaskTemplate).ContainerSpec);
}

function mountsOf(spec: unknown): readonly Fields[] {
  return listOf(containerOf(spec).Mounts).map(fieldsOf);
}

function sourceOf({ Source }: Fields): string {
  return posix.resolve("/", String(Source));
}

/** `docker service update` sends back the spec that it has read, whose paths another user may have chosen. */
export async function readServices(call: Call): Promise<void> {
  const received = await send(call);
  if (received.statusCode !== 200) return await relay(call, received);
  const body = await readJson<unknown>(received);
  for (const { Spec, PreviousSpec } of [body].flat().map(fieldsOf))
    for (const mount of [Spec, PreviousSpec].flatMap(mountsOf))
      if (mount.Type !== "volume") call.agentPaths.add(sourceOf(mount));
  respond(call.response, 200, body, received.headers);
}

export async function deployService(call: Call): Promise<void> {
  const { tracker, reports, agentPaths, request, response } = call;
  const { bytes, body: spec } = await readObject(call);
  const mounts = mountsOf(spec);
  // A volume for the time zone would draw all services to one agent.
  const binds = (await lookUp(bindsOf({ HostConfig: { Mounts: mounts } })))
    .filter(({ source }) => !agentPaths.has(source) && !TIME_FILES.includes(source))
    .map((bind) => ({ ...bind, mustExist: false }));
  const Project = fieldsOf(spec.Labels)["com.docker.stack.namespace"];
  const scope = { Project: typeof Project === "string" ? Project : undefined, service: String(spec.Name) };
  if (binds.length === 0) return await relay(call, await send(call, bytes));
  const { plan, received } = await sendWithUploads(call, binds, scope, async (planned) => {
    if (planned.mounts.length === 0) return bytes;
    // `docker stack deploy` prints no warnings for a new service.
    if (/\/services\/create/.test(request.url ?? "")) reports.check(planned.notices);
    await fillVolumes(call, spec, planned);
    const ContainerSpec = {
      ...containerOf(spec),
      Mounts: mounts.flatMap((mount) => asVolumes(mount, planned)),
    };
    return Buffer.from(
      JSON.stringify({ ...spec, TaskTemplate: { ...fieldsOf(spec.TaskTemplate), ContainerSpec } }),
    );
  });
  if (plan.mounts.length === 0 || !isSuccess(received)) return await relay(call, received);
  const reply = await readJson<Fields>(received);
  tracker.set(serviceKey(String(spec.Name)), { uploads: plan.volumes, isStarted: true });
  const Warnings = [...listOf(reply.Warnings), ...reports.warnings(plan.notices)];
  respond(response, received.statusCode ?? 200, { ...reply, Warnings }, received.headers);
}

function uploadOf(mount: Fields, { mounts }: Plan) {
  const target = posix.resolve("/", String(mount.Target));
  return mounts.find(({ Source, Target }) => Source === sourceOf(mount) && Target === target);
}

function asVolumes(mount: Fields, plan: Plan): readonly Fields[] {
  const upload = uploadOf(mount, plan);
  if (upload === undefined) return [mount];
  return [upload, ...plan.mounts.filter(({ Within }) => Within === upload.Target)].map(
    ({ Volume: Source, Subpath, Target, Within }) => ({
      Type: "volume",
      Source,
      Target: Within === undefined ? mount.Target : Target,
      ReadOnly: mount.ReadOnly,
      VolumeOptions: { NoCopy: true, Subpath },
    }),
  );
}

/** A container that never starts places new volumes, on the agent of the service's other volumes. */
async function fillVolumes(call: Call, spec: Fields, plan: Plan): Promise<void> {
  const { upstream } = call;
  const { Image, User } = containerOf(spec);
  const Mounts = mountsOf(spec).filter(
    (mount) => (mount.Type === "volume" && mount.Source) || uploadOf(mount, plan),
  );
  const json = { Image, User, Cmd: ["true"], HostConfig: { Mounts }, TepuiUploads: plan.mounts };
  const create = () => upstream.json<{ Id: string }>("POST", "/containers/create", { json });
  const { Id } = await create().catch(async (error: unknown) => {
    if (!hasStatus(error, 404)) throw error;
    const headers = { "X-Registry-Auth": call.request.headers["x-registry-auth"] ?? "" };
    const query = { fromImage: /[:@][^/]*$/.test(String(Image)) ? String(Image) : `${Image}:latest` };
    await finished((await upstream.stream("POST", "/images/create", { query, headers })).resume());
    return await create();
  });
  try {
    for (const upload of plan.volumes) await syncPlanned(call, upload, { purpose: "start", container: Id });
  } finally {
    await upstream.json("DELETE", `/containers/${Id}`, { query: { force: "true", v: "true" } });
  }
}

// The requests that the proxy takes part in. All others pass through unchanged.
import { posix } from "node:path";
import { isSystemPath } from "../../../../frameworks/docker/uploads/system-paths.ts";
import { fieldsOf, localBindsOf } from "./binds.ts";
import { type Call, readObject, relay, respond, send } from "./forward.ts";
import { isSuccess, sendWithUploads } from "./plan.ts";
import { deployService, readServices } from "./services.ts";
import { readJson } from "./upstream.ts";

export async function handle(call: Call): Promise<void> {
  const { method, url = "/" } = call.request;
  const route = `${method} ${url.replace(/^\/v[\d.]+\//, "/").split("?", 1)[0]}`;
  const [, started] = /^POST \/containers\/([^/]+)\/(?:re)?start$/.exec(route) ?? [];
  if (route === "POST /containers/create") return await create(call);
  if (route === "GET /containers/json" && url.includes("com.docker.compose"))
    return await listForCompose(call);
  if (/^POST \/services\/(create|[^/]+\/update)$/.test(route)) return await deployService(call);
  if (/^GET \/services(\/[^/]+)?$/.test(route)) return await readServices(call);
  if (started !== undefined) await prepareStart(call, started);
  await relay(call, await send(call));
  if (/^DELETE \/(containers|services)\//.test(route))
    await call.tracker.forgetRemoved().catch(() => undefined);
}

async function create(call: Call): Promise<void> {
  const { response, tracker } = call;
  const { bytes, body } = await readObject(call);
  const binds = await localBindsOf(body);
  if (binds.length === 0) return await relay(call, await send(call, bytes));
  const [Project, ProjectDirectory] = ["project", "project.working_dir"]
    .map((name) => fieldsOf(body.Labels)[`com.docker.compose.${name}`])
    .map((label) => (typeof label === "string" ? label : undefined));
  const scope = { Project, ProjectDirectory, hasSecretFiles: true };
  const { plan, received } = await sendWithUploads(call, binds, scope, ({ mounts }) =>
    mounts.length === 0 ? bytes : Buffer.from(JSON.stringify({ ...body, TepuiUploads: mounts })),
  );
  if (plan.mounts.length === 0 || !isSuccess(received)) return await relay(call, received);
  const { Id, Warnings } = await readJson<{ Id: string; Warnings: readonly string[] }>(received);
  tracker.add(Id, [...plan.volumes, ...plan.secrets.map((secret) => ({ ...secret, container: Id }))]);
  respond(response, 201, { Id, Warnings: [...Warnings, ...plan.warnings] }, received.headers);
}

async function prepareStart({ upstream, tracker }: Call, reference: string): Promise<void> {
  if (tracker.isEmpty) return;
  // If the lookup fails, the start itself reports why.
  const found = /^[\da-f]{64}$/.test(reference)
    ? { Id: reference }
    : await upstream.json<{ Id: string }>("GET", `/containers/${reference}/json`).catch(() => undefined);
  if (found !== undefined) await tracker.prepareStart(found.Id);
}

interface Summary {
  readonly Id: string;
  readonly Mounts?: readonly { readonly Type: string; readonly Source: string }[];
}

/**
 * When Compose recreates a container, it copies bind mounts from this list into its request. Another user could label a
 * container as the project's, and so have any file of this machine uploaded. Compose therefore sees only its own mounts.
 */
async function listForCompose(call: Call): Promise<void> {
  const received = await send(call);
  if (received.statusCode !== 200) return await relay(call, received);
  const containers = (await readJson<readonly Summary[]>(received)).map((container) => {
    const own = call.tracker.uploadsOf(container.Id).map(({ source }) => source);
    const Mounts = container.Mounts?.filter(
      ({ Type, Source }) =>
        Type.toLowerCase() !== "bind" || own.includes(Source) || isSystemPath(posix.resolve("/", Source)),
    );
    return { ...container, Mounts };
  });
  respond(call.response, 200, containers, received.headers);
}

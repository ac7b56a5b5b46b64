// Creates or updates the services of a loaded stack, as `docker stack deploy` does. It can be repeated after a failure.
import { configStore, secretStore } from "../../frameworks/docker/swarm/file-stores.ts";
import { findByReference } from "../../frameworks/docker/swarm/find.ts";
import type { Service } from "../../frameworks/docker/swarm/model.ts";
import { STACK_LABEL } from "../../frameworks/docker/swarm/spec/names.ts";
import { parseSpec } from "../../frameworks/docker/swarm/spec/parse.ts";
import type { ContainerSpec, Mount, ServiceSpec } from "../../frameworks/docker/swarm/spec/types.ts";
import { simulatedMount } from "./bind-mounts.ts";
import type { Stack } from "./load.ts";
import { ensureObjects, type StackContext } from "./objects.ts";

export function servicesOf({ engine, caller }: StackContext, { name }: Stack): readonly Service[] {
  return engine.services.list(caller.namespace).filter(({ spec }) => spec.Labels?.[STACK_LABEL] === name);
}

export async function deployStack(context: StackContext, stack: Stack): Promise<void> {
  await context.engine.namespaces.refresh();
  await ensureObjects(context, stack);
  for (const request of stack.services) {
    const named = (text: string) => `service ${request.Name}: ${text}`;
    await deployService(
      { ...context, warn: (warning) => context.warn(named(warning)) },
      stack,
      request,
    ).catch((error: Error) => {
      throw Object.assign(error, { message: named(error.message) });
    });
  }
  for (const { name } of servicesOf(context, stack))
    if (!stack.services.some(({ Name }) => Name === name))
      context.warn(`service ${name} is not in the file, and keeps running`);
}

async function deployService(context: StackContext, stack: Stack, request: ServiceSpec): Promise<void> {
  const { engine, caller, warn } = context;
  const deployed = servicesOf(context, stack).find(({ name }) => name === request.Name);
  const container = request.TaskTemplate.ContainerSpec;
  const TaskTemplate = {
    ...request.TaskTemplate,
    ForceUpdate: deployed?.spec.TaskTemplate.ForceUpdate ?? 0,
    ContainerSpec: {
      ...container,
      ...(await fileReferencesOf(context, container)),
      Image: imageOf(context, container, deployed),
      Mounts: await mountsOf(context, stack, request, deployed),
    },
  };
  const spec = await parseSpec(
    { ...request, TaskTemplate },
    { networks: engine.networks, namespace: caller.namespace, defaultName: request.Name, warn },
  );
  if (deployed === undefined) await engine.services.create(context, spec);
  else await engine.services.update(context, deployed, spec);
}

async function fileReferencesOf(
  context: StackContext,
  { Secrets = [], Configs = [] }: ContainerSpec,
): Promise<object> {
  const [secrets, configs] = await Promise.all([secretStore.list(context), configStore.list(context)]);
  return {
    Secrets: Secrets.map((each) => ({
      ...each,
      SecretID: findByReference("secret", secrets, each.SecretName ?? "").id,
    })),
    Configs: Configs.map((each) => ({
      ...each,
      ConfigID: findByReference("config", configs, each.ConfigName ?? "").id,
    })),
  };
}

/** A real deployment has pinned the image to a digest. */
function imageOf({ assume }: StackContext, { Image }: ContainerSpec, deployed: Service | undefined): string {
  if (deployed?.image.startsWith(`${Image}@`) !== true) return Image;
  assume(`the tag ${Image} still refers to the deployed image`);
  return deployed.image;
}

async function mountsOf(
  context: StackContext,
  stack: Stack,
  { Name, TaskTemplate }: ServiceSpec,
  deployed: Service | undefined,
): Promise<readonly Mount[]> {
  const mounts: Mount[] = [];
  for (const mount of TaskTemplate.ContainerSpec.Mounts ?? []) {
    const simulated = await simulatedMount(
      context,
      stack,
      mount,
      deployed?.spec.TaskTemplate.ContainerSpec.Mounts ?? [],
    );
    const how =
      simulated === mount ? "exists on every agent" : "is uploaded to a volume, which is on one agent";
    if (mount.Type === "bind") context.assume(`the path that ${Name} mounts at ${mount.Target} ${how}`);
    mounts.push(simulated);
  }
  return mounts;
}

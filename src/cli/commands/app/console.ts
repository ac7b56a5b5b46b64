// `tepui app run`: a one-off task with a service's image, environment, secrets and networks. As with `tepui run`, this
// command is the task's framework, so the masters kill the task when the command is gone.
import type { Command } from "commander";
import { namedVolumesOf } from "../../../frameworks/services/definitions/mounted-volumes.ts";
import { storedAppSchema } from "../../../frameworks/services/definitions/schema/app.ts";
import { parseWithSchema } from "../../../frameworks/services/definitions/schema/parse.ts";
import { absolutePath, hostNameOf } from "../../../frameworks/shared/definitions/paths.ts";
import { formatValidationError } from "../../../host/definitions/client.ts";
import type { SecretVersions } from "../../../kernel/secret-versions.ts";
import { createServicesClient, type ServicesClient } from "../../client/services.ts";
import { type ServiceFlags, serviceSettings } from "../../flags/client-settings.ts";
import { envSetting } from "../../flags/container-flags.ts";
import { withNamespace } from "../../flags/namespace-scope.ts";
import { withSettings } from "../../flags/settings.ts";
import { sizeSettings } from "../../flags/workload-flags.ts";
import { printNotice } from "../../output/terminal.ts";
import { resolveServiceName } from "../service/names.ts";
import { serviceNotFound } from "../service/not-found.ts";
import { undefinedIfNotFound } from "../service/progress.ts";
import { type RunFlags, runTask } from "../task/run.ts";
import { consoleTask, type PinnedApp } from "./console-task.ts";

type ConsoleFlags = ServiceFlags & Partial<Pick<RunFlags, "cpus" | "mem" | "env" | "tty" | "user">>;

export function addConsole(parent: Command): void {
  const command = parent
    .command("run")
    .description(
      "run a command in a new task with a service's image, environment, secrets and networks, and exit with its exit code",
    )
    .usage("[options] SERVICE -- COMMAND [ARGUMENT …]")
    .argument("<name>", "name of the service")
    .argument("[command...]", "a shell command line, or a program and its arguments; defaults to a shell")
    .option("-t, --tty", "allocate a pseudo-terminal, which is the default in a terminal")
    .option("-T, --no-tty", "allocate none")
    .option("-i, --interactive", "accepted for Docker compatibility; standard input is always forwarded");
  withSettings(command, [
    ...sizeSettings("task").map((each) => ({ ...each, defaultText: "the service's" })),
    envSetting,
    { flags: "-u, --user <user>", description: "user to run as", defaultText: "the service's" },
    ...serviceSettings,
  ]);
  withNamespace(command, resolveServiceName).action(openConsole);
}

async function openConsole(name: string, args: readonly string[], flags: ConsoleFlags): Promise<void> {
  const app = await fetchApp(absolutePath(name), flags);
  const volumes = namedVolumesOf(app).map((volume) => volume.name);
  if (volumes.length > 0)
    printNotice(
      `the task does not mount ${volumes.join(", ")}; to work with that data, use tepui exec ${app.id}`,
    );
  const image = app.container?.docker?.image;
  const runFlags: RunFlags = {
    cpus: app.cpus,
    mem: app.mem,
    ...(app.gpus ? { gpus: app.gpus } : {}),
    ...(app.user && { user: app.user }),
    ...(image !== undefined && { image }),
    ...flags,
    tty: flags.tty ?? (process.stdin.isTTY === true && process.stdout.isTTY === true),
    interactive: true,
    configFile: app.configs ?? [],
    name: `console.${hostNameOf(app.id)}`,
    role: app.role,
    priority: app.priority ?? 0,
  };
  await runTask(args.length === 0 ? ["/bin/sh"] : args, runFlags, (task) => consoleTask(app, task));
}

async function fetchApp(id: string, flags: ServiceFlags): Promise<PinnedApp> {
  const client = await createServicesClient(flags);
  const response = await undefinedIfNotFound(
    client.get<{ readonly app: PinnedApp }>(`/v2/apps${id}?embed=app.imageDigests`),
  );
  if (response === undefined) {
    const isPod = (await undefinedIfNotFound(client.get(`/v2/pods${id}`))) !== undefined;
    throw isPod ? new Error(`${id} is a pod; a console needs an app`) : await serviceNotFound(client, id);
  }
  const app = parseWithSchema(storedAppSchema, response.app);
  if (!app.ok)
    throw new Error(`cannot read the definition of ${id}: ${formatValidationError(app.error.body)}`);
  const secretVersions = app.value.secrets === undefined ? {} : await fetchSecretVersions(client, id);
  return { ...app.value, imageDigests: response.app.imageDigests, secretVersions };
}

async function fetchSecretVersions(client: ServicesClient, service: string): Promise<SecretVersions> {
  const { secrets } = await client.get("/v2/secrets");
  const pins = secrets.flatMap(({ name, usedBy = [] }) => {
    const version = usedBy.find(({ kind, id }) => kind === "service" && id === service)?.version;
    return version === undefined ? [] : [[name, version]];
  });
  return Object.fromEntries(pins);
}

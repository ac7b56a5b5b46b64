// The task of a console. It has what a release step has of its service, but none of the volumes that have only one writer.
import { NAMESPACE_SECRET_PREFIX, PINNED_SECRET_PREFIX } from "../../../contract/auth/namespaces.ts";
import { isOnAgent, parameterVolume } from "../../../contract/named-volumes.ts";
import type { ContainerInfo } from "../../../contract/types.ts";
import type { TaskRequest } from "../../../frameworks/sdk/index.ts";
import {
  withoutInstanceParts,
  withoutNames,
} from "../../../frameworks/services/core/releases/release-spec.ts";
import type { AppDefinition } from "../../../frameworks/services/definitions/types.ts";
import { limitsOf } from "../../../frameworks/services/placement/task-info/app-task.ts";
import { toVolumeRequest } from "../../../frameworks/shared/definitions/named-volumes.ts";
import type { Container } from "../../../frameworks/shared/definitions/types.ts";
import { networkNamesOf } from "../../../frameworks/shared/placement/networks.ts";
import { agentConstraintsOf } from "../../../frameworks/shared/placement/offer-constraints.ts";
import { urisOf } from "../../../frameworks/shared/tasks/command.ts";
import { containerInfoOf } from "../../../frameworks/shared/tasks/container.ts";
import { withImagePin } from "../../../frameworks/shared/tasks/image-pin.ts";
import { secretNameOf } from "../../../frameworks/shared/tasks/secrets.ts";
import { formatPin, pinnedVersion, type SecretVersions } from "../../../kernel/secret-versions.ts";

/** A version of an app, with what it is pinned to. */
export interface PinnedApp extends AppDefinition {
  readonly imageDigests?: Readonly<Record<string, string>> | undefined;
  readonly secretVersions?: SecretVersions | undefined;
}

const NO_PORTS = { ports: [], hostPorts: [] };

/** @param task what `tepui run` would launch for the console's flags */
export function consoleTask(app: PinnedApp, task: TaskRequest): TaskRequest {
  const { network: _, image: __, ...base } = task;
  const variables = Object.entries(app.env ?? {}).filter(([name]) => task.environment?.[name] === undefined);
  const plain = variables.filter((entry): entry is [string, string] => typeof entry[1] === "string");
  const secrets = variables.flatMap(([name, value]) =>
    typeof value === "string" ? [] : [[name, secretReference(app, value.secret)]],
  );
  const container = containerOf(app, task);
  const image = container?.docker?.image ?? container?.mesos?.image?.docker?.name;
  return {
    ...base,
    ...urisOf(app.fetch),
    ...limitsOf(app.resourceLimits),
    ...(image !== undefined && { image }),
    ...(container !== undefined && { container }),
    environment: { ...Object.fromEntries(plain), ...task.environment },
    secrets: Object.fromEntries(secrets),
    networks: networkNamesOf(app.networks),
    constraints: agentConstraintsOf(app.constraints ?? [], []),
  };
}

function containerOf(app: PinnedApp, task: TaskRequest): Partial<ContainerInfo> | undefined {
  const definition = {
    ...app,
    ...(app.container && { container: withoutLocalVolumes(withoutInstanceParts(app.container, true)) }),
    networks: app.networks.map((network) => withoutNames(network, app)),
    // The task has their contents already. The copies in the services' store are not readable for other frameworks.
    configs: [],
    tty: false,
  };
  const info = containerInfoOf(definition, task.id, NO_PORTS, (name) => ({
    type: "REFERENCE",
    reference: { name: secretReference(app, name) },
  }));
  if (info === undefined) return task.container;
  const digest = app.imageDigests?.[app.container?.docker?.image ?? ""];
  const { docker, volumes = [], ...pinned } = withImagePin({ container: info }, { digest }).container;
  const own = task.container ?? {};
  // As with `tepui run`, the command replaces the entrypoint.
  const parameters = [docker, own.docker]
    .flatMap((each) => each?.parameters ?? [])
    .filter(({ key }) => key.trim() !== "entrypoint");
  const image = docker?.image ?? pinned.mesos?.image?.docker?.name;
  return {
    ...own,
    ...pinned,
    ...(image !== undefined && (docker ?? own.docker) && { docker: { ...docker, image, parameters } }),
    volumes: [...volumes, ...(own.volumes ?? [])],
  };
}

function withoutLocalVolumes({ docker, volumes = [], ...container }: Container): Container {
  const parameters = docker?.parameters?.filter((each) => {
    const volume = parameterVolume(each);
    return volume === null || !isOnAgent(volume);
  });
  return {
    ...container,
    ...(docker && { docker: { ...docker, ...(parameters && { parameters }) } }),
    volumes: volumes.filter((volume) => !toVolumeRequest(volume).some(isOnAgent)),
  };
}

/** @param key in the definition's `secrets` */
function secretReference({ secrets, secretVersions }: PinnedApp, key: string): string {
  const name = secretNameOf(secrets?.[key]?.source ?? key);
  const version = pinnedVersion(secretVersions, name);
  return version === undefined
    ? NAMESPACE_SECRET_PREFIX + name
    : PINNED_SECRET_PREFIX + formatPin({ name, version });
}

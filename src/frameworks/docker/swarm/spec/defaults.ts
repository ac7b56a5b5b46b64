// The fields that Swarm adds to a spec when it shows it. They are not stored, so services of earlier releases get them too.
import { isObject } from "../../../../kernel/is-object.ts";
import { MONITOR_NS_DEFAULT } from "../app-state.ts";
import { isJob } from "./mode.ts";
import type { ServiceSpec } from "./types.ts";

const STOP_GRACE_NS_DEFAULT = 10e9;
const FILE = { File: { Name: "", UID: "", GID: "", Mode: 0 } };
const UPDATE = { Parallelism: 0, FailureAction: "pause", MaxFailureRatio: 0, Order: "stop-first" };

/** An object applies only if the spec has that section, and to each item of a list. */
const ALWAYS_SHOWN = {
  TaskTemplate: {
    ContainerSpec: {
      Isolation: "default",
      Privileges: { CredentialSpec: null, SELinuxContext: null, NoNewPrivileges: false },
      Mounts: { Type: "bind" },
      Secrets: FILE,
      Configs: FILE,
      Ulimits: { Soft: 0, Hard: 0 },
    },
    RestartPolicy: { Condition: "any", MaxAttempts: 0 },
    Runtime: "container",
  },
  UpdateConfig: UPDATE,
  RollbackConfig: UPDATE,
};

export function shownSpec(spec: ServiceSpec): ServiceSpec {
  return fill(spec, ALWAYS_SHOWN) as ServiceSpec;
}

function fill(value: unknown, defaults: unknown): unknown {
  if (!isObject(defaults)) return value ?? defaults;
  if (Array.isArray(value)) return value.map((item) => fill(item, defaults));
  if (!isObject(value)) return value;
  const filled = Object.entries(defaults).map(([key, each]) => [key, fill(value[key], each)]);
  return { ...value, ...Object.fromEntries(filled.filter(([, each]) => each !== undefined)) };
}

/** For the parameter `insertDefaults`. The restart delay has no fixed default. */
export function withDefaults(spec: ServiceSpec): ServiceSpec {
  const { TaskTemplate, UpdateConfig = { Parallelism: 1 }, RollbackConfig = { Parallelism: 1 } } = spec;
  const ContainerSpec = {
    StopGracePeriod: STOP_GRACE_NS_DEFAULT,
    DNSConfig: {},
    ...TaskTemplate.ContainerSpec,
  };
  return {
    ...spec,
    TaskTemplate: { RestartPolicy: {}, ...TaskTemplate, ContainerSpec },
    ...(!isJob(spec) && {
      UpdateConfig: { Monitor: MONITOR_NS_DEFAULT, ...UpdateConfig },
      RollbackConfig: { Monitor: MONITOR_NS_DEFAULT, ...RollbackConfig },
    }),
  };
}

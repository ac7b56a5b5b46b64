// Reads what a cluster uses, so that `tepui upgrade check` can leave out the steps for everything else. Each list is
// requested at most once, and only if a step needs it.
import type { BackupRepositoryInfo } from "../../../contract/backups/views.ts";
import { SERVICES_FRAMEWORK } from "../../../kernel/built-in/frameworks.ts";
import { clusterTarget, fetchAnyStatus } from "../../client/masters.ts";
import { createServicesClient, NotFoundError } from "../../client/services.ts";
import type { OperatorFlags } from "../../flags/client-settings.ts";
import { KUBERNETES_PATH } from "../kubernetes/client.ts";
import { readIfServed } from "./versions.ts";

interface Named {
  readonly name: string;
}

export interface Mounts {
  readonly volumes?: readonly {
    readonly name?: string;
    readonly mode?: string;
    readonly persistent?: object;
    readonly driverOptions?: { readonly type?: string };
  }[];
}

/** The fields of an app or a job that steps depend on, as every release's API shows them. */
export interface Workload {
  readonly id: string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly env?: Readonly<Record<string, unknown>>;
  readonly autoscaling?: object;
  readonly container?: Mounts;
  readonly run?: Mounts & { readonly maxLaunchDelay?: number; readonly gang?: boolean };
  readonly schedules?: readonly {
    readonly concurrencyPolicy?: string;
    readonly startingDeadlineSeconds?: number;
  }[];
}

type List<Item> = () => Promise<readonly Item[]>;

export interface Survey {
  readonly agents: List<{
    readonly hostname: string;
    readonly pid: string;
    readonly resources: { readonly gpus?: number };
  }>;
  readonly apps: List<Workload>;
  readonly jobs: List<Workload>;
  readonly secrets: List<Named>;
  readonly kubernetes: List<Named>;
  readonly volumes: List<Named>;
  readonly sharedStorage: List<Named & { readonly type: string }>;
  readonly namespaces: List<Named & { readonly policy?: { readonly hostMounts: readonly string[] } }>;
  readonly frameworks: List<Named & { readonly TASK_RUNNING: number }>;
  readonly tokens: List<{ readonly principal: string; readonly namespace?: string }>;
  readonly repository: () => Promise<string | null>;
  readonly hasScheduledBackups: () => Promise<boolean>;
  /** For a step that needs more than the lists above. The result is null if the cluster does not serve the path. */
  readonly fromLeader: <Body>(path: string) => Promise<Body | null>;
  readonly fromServices: <Body>(path: string) => Promise<Body | null>;
}

export interface ReleaseStep {
  /** The step applies to an upgrade from a format below this one. */
  readonly since: number;
  readonly when: "before" | "after";
  readonly text: string;
  /** The names of the affected objects, or whether the cluster as a whole is affected. */
  find(survey: Survey): Promise<readonly string[] | boolean>;
}

export function surveyCluster(flags: OperatorFlags): Survey {
  const fromLeader = <Body>(path: string) => readIfServed<Body>(clusterTarget(flags), path);
  const list = <Item>(read: typeof fromLeader, path: string, key: string): List<Item> =>
    once(async () => (await read<Record<string, readonly Item[]>>(path))?.[key] ?? []);
  const frameworks: Survey["frameworks"] = list(fromLeader, "/state-summary", "frameworks");
  const client = once(() => createServicesClient(flags));
  const fromServices = async <Body>(path: string): Promise<Body | null> => {
    if (!(await frameworks()).some(({ name }) => name === SERVICES_FRAMEWORK)) return null;
    return await (await client()).get<Body>(path).catch((error: unknown) => {
      if (error instanceof NotFoundError) return null;
      throw error;
    });
  };
  return {
    agents: list(fromLeader, "/slaves", "slaves"),
    apps: list(fromServices, "/v2/apps", "apps"),
    jobs: once(async () => (await fromServices<readonly Workload[]>("/v1/jobs?embed=schedules")) ?? []),
    secrets: list(fromServices, "/v2/secrets", "secrets"),
    kubernetes: list(fromServices, KUBERNETES_PATH, "clusters"),
    volumes: list(fromLeader, "/tepui/v1/volumes", "volumes"),
    sharedStorage: list(fromLeader, "/tepui/v1/volumes?shared=true", "shared"),
    namespaces: list(fromLeader, "/tepui/v1/namespaces", "namespaces"),
    frameworks,
    tokens: list(fromLeader, "/tepui/v1/tokens", "tokens"),
    repository: once(
      async () => (await fromLeader<BackupRepositoryInfo>("/tepui/v1/backup-repository"))?.location ?? null,
    ),
    hasScheduledBackups: async () => (await fetchAnyStatus(flags.master)).backup != null,
    fromLeader,
    fromServices,
  };
}

function once<Value>(load: () => Promise<Value>): () => Promise<Value> {
  let result: Promise<Value> | undefined;
  return () => {
    result ??= load();
    return result;
  };
}

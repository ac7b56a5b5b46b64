// The definitions from which the generator takes its JSON Schemas. The compiler ties the schemas of requests to these types.
import type { WaitingTasks } from "../../../../src/frameworks/custom/types.ts";
import type { ContainerDefinition } from "../../../../src/frameworks/docker/model.ts";
import type { RunSpec } from "../../../../src/frameworks/jobs/definitions/types.ts";
import type { Pod as KubernetesPod } from "../../../../src/frameworks/kubernetes/client/types.ts";
import type { TaskRequest } from "../../../../src/frameworks/sdk/tasks/task-request.ts";
import type { App, Pod } from "../../../../src/frameworks/services/definitions/types.ts";

export interface Definitions {
  readonly app: App;
  readonly pod: Pod;
  /** The scheduler sets `secretVersions`. */
  readonly job: Omit<RunSpec, "secretVersions">;
  readonly container: ContainerDefinition & { readonly networks?: readonly string[] };
  readonly task: TaskRequest;
  readonly custom: WaitingTasks;
  readonly kubernetesPod: KubernetesPod["spec"];
  readonly kubernetesCluster: { readonly replicas: number; readonly minNodes?: number };
}

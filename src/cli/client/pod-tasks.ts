// Recognizes the tasks of Kubernetes pods. Such a task only holds the pod's resources: its container and its sandbox
// are those of the node's executor.
import type { ClusterTask } from "./tasks.ts";

/** `pod.UID.SUFFIX`. The prefix alone would also match the tasks of a service or job named "pod". */
const POD_TASK_ID = /^pod\.[0-9a-f-]{36}\.[0-9a-f]{8}$/;

export function isPodTask({ id }: { readonly id: string }): boolean {
  return POD_TASK_ID.test(id);
}

/** @param name `NAMESPACE/POD`; any other text results in placeholders */
export function kubectlCommand(verb: KubectlVerb, name: string): string {
  const [, namespace = "NAMESPACE", pod = "POD"] = /^([a-z0-9-]+)\/([a-z0-9.-]+)$/.exec(name) ?? [];
  const operands = verb === "exec" ? `${pod} -- COMMAND` : verb === "cp" ? `${pod}:PATH LOCAL_PATH` : pod;
  return `kubectl ${verb} -n ${namespace} ${operands}`;
}

type KubectlVerb = "delete pod" | "describe pod" | "logs" | "exec" | "attach" | "cp";

/** @throws Error that names the kubectl command, if the task is a pod's */
export function assertNotPod(task: ClusterTask, verb: KubectlVerb): void {
  if (isPodTask(task))
    throw new Error(`${task.name} is a Kubernetes pod; use ${kubectlCommand(verb, task.name)}`);
}

// Namespaces do not affect each other: a task is charged to its own namespace, and each namespace has its own named
// volume, which keeps its data. quota-limits.ts checks the limits. The users check that their objects run although
// another namespace has reached its limit.
import type { Event } from "../../../src/state/events.ts";
import type { AgentMachine } from "../../../src/testkit/machines/agent-machine.ts";
import type { SimContainer } from "../../../src/testkit/virtual/sim-runtime.ts";
import { objectOf, ownerOf, VOLUME } from "../../actors/users/objects.ts";
import { type Check, createCheck } from "../check.ts";

const check: Check = createCheck("namespaces");
const checkVolume: Check = createCheck("volumes");

export class NamespaceUsage {
  /** The data that each namespace's first task has mounted. */
  readonly #data = new Map<string | undefined, string>();
  /** By task id. */
  readonly #roles = new Map<string, string>();

  observe(event: Event): void {
    if (event.kind === "TaskLaunched") this.#roles.set(event.taskId, event.role);
  }

  containerStarted(container: SimContainer, { volumes }: AgentMachine): void {
    const { taskId, machine, spec } = container;
    const { namespace } = ownerOf(container) ?? {};
    if (namespace === undefined) return;
    const role = this.#roles.get(taskId);
    check(
      role !== undefined && objectOf("app", role, "").namespace === namespace,
      "a task is charged to another namespace",
      () => ({ taskId, role }),
    );
    const mount = spec.volumes?.find(({ target }) => target === VOLUME.containerPath);
    if (mount === undefined) return;
    const [, token] = [...volumes.dirs].find(([path]) => mount.source.includes(path)) ?? [];
    const data = `${machine} ${token}`;
    const details = () => ({ taskId, data, all: [...this.#data] });
    const isSame = token !== undefined && (this.#data.get(namespace) ?? data) === data;
    checkVolume(isSame, "a named volume has lost its data", details);
    this.#data.set(namespace, data);
    check(new Set(this.#data.values()).size === this.#data.size, "two namespaces share a volume", details);
  }
}

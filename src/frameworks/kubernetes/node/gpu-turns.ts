// Gives each pod the GPUs that the agent has assigned to its task. The kubelet does not tell a device plugin which pod an
// allocation is for, so pods with GPUs are bound one at a time: a task runs after the kubelet has admitted the previous pod.

interface GpuTask {
  readonly taskId: string;
  readonly podUid: string;
  /** By their CDI names. */
  readonly devices: readonly string[];
  /** Lets the pod be bound. */
  start(): void;
}

export class GpuTurns {
  #queue: GpuTask[] = [];
  /** The first task's devices, by the kubelet's id. An init container and a later container can have the same. */
  readonly #given = new Map<string, string>();

  add(task: GpuTask): void {
    if (task.devices.length > 0) this.#queue.push(task);
    if (task.devices.length === 0 || this.#queue.length === 1) task.start();
  }

  /** Call when the kubelet has admitted or rejected a pod, and when a task has ended. */
  remove(isDone: (task: GpuTask) => boolean): void {
    const [first] = this.#queue;
    this.#queue = this.#queue.filter((task) => !isDone(task));
    if (this.#queue[0] === first) return;
    this.#given.clear();
    this.#queue[0]?.start();
  }

  /**
   * Returns the CDI names for one container.
   * @param ids the kubelet's choice, which only counts the devices
   * @throws Error if the task has too few GPUs
   */
  allocate(ids: readonly string[]): readonly string[] {
    return ids.map((id) => {
      const name = this.#given.get(id) ?? this.#queue[0]?.devices[this.#given.size];
      if (name === undefined) throw new Error("The agent has assigned no further GPU to the pod's task");
      this.#given.set(id, name);
      return name;
    });
  }
}

// Carries out users' requests on containers: authorizes them, passes them to the core, and keeps published ports,
// anonymous volumes and the agents in step with it.
import { parseSignal } from "../../../contract/container-options/signals.ts";
import { enqueue } from "../../../kernel/concurrency/enqueue.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { AgentError, pauseContainer, resumeContainer, signalContainer } from "../../sdk/agent/index.ts";
import { authorizeLaunch } from "../containers/authorization.ts";
import { STOP_SECONDS_DEFAULT, STOP_SECONDS_FOREVER } from "../containers/limits.ts";
import type { Accepted, DockerCore, RequestOptions } from "../core/core.ts";
import { containerEvent } from "../core/events.ts";
import type { Outcome, Refusal, Tracked } from "../core/model.ts";
import { homeName } from "../core/model.ts";
import * as operations from "../core/operations.ts";
import type { Step } from "../core/step.ts";
import { SIGKILL } from "../core/transitions.ts";
import type { Containers, Engine, NewContainer, StopOptions } from "../engine.ts";
import type { Caller } from "../http/caller.ts";
import { EngineError, invalid } from "../http/errors.ts";
import type { Container, Health } from "../model.ts";
import { portsOf } from "../ports/requests.ts";
import { userRequestOf } from "../state/audit.ts";
import { checkStoredSize } from "../state/tables.ts";
import type { ContainerView, Watcher } from "./container-view.ts";
import { EXIT_TIMEOUT_MS, FORCED_REMOVAL_TIMEOUT_MS, KILL_FALLBACK_MS } from "./limits.ts";
import { generateName, parseContainerName } from "./names.ts";

const SIGINT = 2;
const SIGTERM = 15;
const UNTIL_EXITED = ["exited", "failed", "unreachable"] as const;
const UNTIL_STARTED = ["started", "failed", "unreachable"] as const;

export class DockerContainers implements Containers {
  readonly #engine: Engine;
  readonly #core: DockerCore;
  readonly #view: ContainerView;
  /** The last queued piece of work on each container's ports and volumes. */
  readonly #queues = new Map<string, Promise<unknown>>();

  constructor(engine: Engine, core: DockerCore, view: ContainerView) {
    this.#engine = engine;
    this.#core = core;
    this.#view = view;
    view.watch((before, after) => this.#onChange(before, after));
    // The previous leader may have failed between a change of a container and that of its ports.
    for (const container of view.all())
      if (portsOf(container.definition).length > 0)
        this.#inBackground(container, () => this.#syncPorts(container));
  }

  list(namespace: string): readonly Container[] {
    return this.#view.list(namespace);
  }

  all(): readonly Container[] {
    return this.#view.all();
  }

  find(namespace: string, reference: string): Container {
    return this.#view.find(namespace, reference);
  }

  get(id: string): Container | undefined {
    return this.#view.get(id);
  }

  watch(watcher: Watcher): () => void {
    return this.#view.watch(watcher);
  }

  async settled(id: string): Promise<void> {
    await this.#queues.get(id);
  }

  async create(caller: Caller, request: NewContainer): Promise<Container> {
    const { id, definition, endpoints, name: given } = request;
    const { namespace, principal: createdBy } = caller;
    const isTaken = (name: string) => this.#core.state.containers.named(namespace, name) !== undefined;
    const name = given ? parseContainerName(given) : generateName(this.#engine.random, isTaken);
    checkStoredSize({ definition, endpoints });
    const record = { ...request, namespace, name, createdBy };
    const audit = userRequestOf(caller, "created container", name);
    const progress = await this.#core.run((step) => operations.createContainer(step, record), audit);
    if (typeof progress === "object") throw errorOf(progress);
    return this.#current(id);
  }

  async update(id: string, change: operations.Update, audit?: RequestOptions["audit"]): Promise<void> {
    const { definition, endpoints } = { ...this.#current(id), ...change };
    checkStoredSize({ definition, endpoints });
    await this.#request(id, (step, container) => operations.updateContainer(step, container, change), {
      audit,
    });
  }

  setHealth(id: string, taskId: string, health: Health): void {
    this.#request(id, (step, each) => operations.recordHealth(step, each, taskId, health)).catch(
      () => undefined,
    );
  }

  async start(caller: Caller, id: string): Promise<boolean> {
    const container = this.#current(id);
    this.#engine.networks.checkEndpoints(container);
    await authorizeLaunch(this.#engine, caller, container, this);
    const audit = userRequestOf(caller, "started container", container.name);
    const { progress, outcome } = await enqueue(this.#queues, id, () => this.#requestStart(id, audit));
    if (progress === "unchanged") return false;
    await this.#expect(id, "started", outcome);
    await Promise.all([this.settled(id), this.#engine.networks.announce(id)]);
    return progress === "pending";
  }

  async cancelQueuedStart(id: string): Promise<boolean> {
    const container = this.#core.state.containers.get(id);
    if (container === undefined || !operations.isQueuedStart(container)) return false;
    const { progress } = await this.#request(id, operations.cancelQueuedStart, {});
    return progress === "done";
  }

  async #requestStart(id: string, audit: RequestOptions["audit"]): Promise<Accepted> {
    const container = this.#current(id);
    const requested = operations.isActive(container) ? [] : portsOf(container.definition);
    try {
      const ports =
        requested.length === 0 ? [] : await this.#engine.ports.reserve(container.namespace, id, requested);
      const start = (step: Step, current: Tracked) => operations.startContainer(step, current, ports);
      return await this.#request(id, start, { until: UNTIL_STARTED, audit });
    } catch (error) {
      if (!(error instanceof EngineError) || requested.length === 0) throw error;
      await this.#syncPorts(container);
      // The core's own refusal has removed it automatically.
      if (this.#core.state.containers.get(id) === undefined) throw error;
      const { status, message } = error;
      return await this.#request(id, (step, current) =>
        operations.rejectStart(step, current, { status, message }),
      );
    }
  }

  async ensureLayer(caller: Caller, id: string): Promise<string> {
    if (this.#current(id).layerAgentId === undefined) {
      await authorizeLaunch(this.#engine, caller, this.#current(id), this);
      const until = ["layer-created", ...UNTIL_STARTED] as const;
      const { progress, outcome } = await this.#request(id, operations.createLayer, { until });
      const result = progress === "unchanged" ? undefined : await outcome;
      if (result !== undefined && "message" in result) throw errorOf(result);
    }
    const { home } = this.#current(id);
    const agent = home && (await this.#engine.agents.find(home.agentId));
    if (agent !== undefined) return agent.address;
    const message = `the container's files are on agent ${homeName(home)}, which is unreachable or was removed from the cluster`;
    throw new EngineError(409, message);
  }

  stop(caller: Caller, id: string, options: StopOptions): Promise<boolean> {
    return this.#stop(caller, id, "stop", options);
  }

  async restart(caller: Caller, id: string, options: StopOptions): Promise<void> {
    await authorizeLaunch(this.#engine, caller, this.#current(id), this);
    await this.#stop(caller, id, "restart", options);
    const { goal, task } = this.#current(id);
    // A short command may have started and exited already.
    if (goal !== undefined || task === undefined) await this.start(caller, id);
    const container = this.#view.get(id);
    if (container !== undefined) this.#engine.events.emit(containerEvent(container, "restart"));
  }

  async #stop(caller: Caller, id: string, cause: "stop" | "restart", options: StopOptions): Promise<boolean> {
    const { name, definition } = this.#current(id);
    const { seconds = definition.config.StopTimeout ?? STOP_SECONDS_DEFAULT } = options;
    const graceSeconds = seconds < 0 ? STOP_SECONDS_FOREVER : Math.min(seconds, STOP_SECONDS_FOREVER);
    const ownSignal = stopSignalOf(this.#current(id)) ?? SIGTERM;
    const signal = options.signal === undefined ? ownSignal : parseSignal(options.signal);
    if (signal === undefined)
      throw invalid(`cannot ${cause} container: ${name}: invalid signal: ${options.signal}`);
    // A kill through the master always sends the container's own stop signal.
    const timing =
      signal === ownSignal ? { graceSeconds } : { graceSeconds: 0, killDelayMs: graceSeconds * 1_000 || 1 };
    return await this.#terminate(
      caller,
      id,
      { cause, signal, ...timing },
      graceSeconds * 1_000 + EXIT_TIMEOUT_MS,
    );
  }

  async kill(caller: Caller, id: string, signal: number): Promise<void> {
    const container = this.#current(id);
    const isStopSignal = signal === (stopSignalOf(container) ?? signal);
    const isRunning = container.task?.phase === "running";
    // `docker run` forwards Ctrl-C.
    if ([SIGINT, SIGTERM].includes(signal) && (await this.cancelQueuedStart(id))) return;
    if (signal === SIGKILL || (isStopSignal && container.status === "restarting")) {
      if (await this.#forceKill(caller, id, EXIT_TIMEOUT_MS)) return;
    } else if (container.status === "restarting") return;
    else if (isRunning) {
      const audit = userRequestOf(caller, "signaled container", container.name);
      await this.#request(id, (step, each) => operations.recordSignal(step, each, signal, isStopSignal), {
        audit,
      });
      await this.#callAgent(container, (...target) => signalContainer(...target, signal));
      if (isStopSignal && container.status === "paused") await this.setPaused(caller, id, false);
      return;
    }
    throw notRunning(id);
  }

  #forceKill(caller: Caller, id: string, timeoutMs: number): Promise<boolean> {
    const request = {
      cause: "kill",
      signal: SIGKILL,
      graceSeconds: 0,
      killDelayMs: KILL_FALLBACK_MS,
    } as const;
    return this.#terminate(caller, id, request, timeoutMs);
  }

  /** The request stays in effect if it times out. @returns false if the container was not running */
  async #terminate(
    caller: Caller,
    id: string,
    request: operations.StopRequest,
    timeoutMs: number,
  ): Promise<boolean> {
    const container = this.#current(id);
    const audit = userRequestOf(caller, "stopped container", container.name);
    const stop = (step: Step, each: Tracked) => operations.stopContainer(step, each, request);
    const { progress, outcome } = await this.#request(id, stop, { until: UNTIL_EXITED, audit });
    if (progress === "unchanged") return false;
    if (progress === "pending") {
      if (request.killDelayMs !== undefined && container.task?.phase === "running")
        this.#signalDirectly(container, request.signal).catch(() => undefined);
      const result = await this.#within(timeoutMs, outcome);
      if (result?.kind === "unreachable") throw errorOf(result);
      if (result === undefined) {
        const message = `agent ${homeName(container.home)} has not reported the container's exit; it stops the container as soon as it can`;
        throw new EngineError(500, message);
      }
    }
    await this.settled(id);
    return true;
  }

  async #signalDirectly(container: Tracked, signal: number): Promise<void> {
    await this.#callAgent(container, (...target) => signalContainer(...target, signal));
    if (container.status === "paused") await this.#callAgent(container, resumeContainer);
  }

  async setPaused(caller: Caller, id: string, isPaused: boolean): Promise<void> {
    const container = this.#current(id);
    const { status, task, name } = container;
    if (!isPaused && status !== "paused") throw new EngineError(500, `Container ${id} is not paused`);
    if (isPaused && status === "paused") throw new EngineError(409, `Container ${id} is already paused`);
    if (status === "restarting")
      throw new EngineError(409, `Container ${id} is restarting, wait until the container is running`);
    if (task?.phase !== "running") throw notRunning(id);
    await this.#callAgent(container, isPaused ? pauseContainer : resumeContainer);
    const audit = userRequestOf(caller, isPaused ? "paused container" : "unpaused container", name);
    await this.#request(id, (step, each) => operations.recordPause(step, each, task.id, isPaused), { audit });
  }

  async remove(caller: Caller, id: string, options: { force: boolean; volumes: boolean }): Promise<void> {
    const container = this.#current(id);
    // If the agent is down, the core kills the task and removes the layer when it returns.
    if (options.force) await this.#forceKill(caller, id, FORCED_REMOVAL_TIMEOUT_MS).catch(ignoreEngineError);
    const audit = userRequestOf(caller, "removed container", container.name);
    // The kill may have removed it automatically.
    if (this.#core.state.containers.get(id) !== undefined)
      await this.#request(id, (step, each) => operations.remove(step, each, options.force), { audit });
    if (options.volumes) await this.#engine.volumes.removeAnonymous(container);
    await this.settled(id);
  }

  #onChange(before: Container | undefined, after: Container | undefined): void {
    const container = after ?? before;
    if (container === undefined) return;
    const hasPorts = (before?.ports.length ?? 0) + (after?.ports.length ?? 0) > 0;
    const hasMoved = before?.runs.at(-1)?.agentAddress !== after?.runs.at(-1)?.agentAddress;
    const isChanged =
      before?.status !== after?.status ||
      before?.ports !== after?.ports ||
      (hasMoved && after?.status === "running");
    // A task that is adopted after a restore changes neither.
    const isAdopted = after?.status === "running" && before?.startedAt !== after.startedAt;
    if ((hasPorts && isChanged) || (isAdopted && portsOf(container.definition).length > 0))
      this.#inBackground(container, () => this.#syncPorts(container));
    if (after === undefined && container.definition.hostConfig.AutoRemove)
      this.#inBackground(container, () => this.#engine.volumes.removeAnonymous(container));
  }

  async #syncPorts({ id, namespace }: Container): Promise<void> {
    const { ports } = this.#engine;
    const container = this.#core.state.containers.get(id);
    if (container === undefined || !operations.isActive(container)) return await ports.release(namespace, id);
    const { agentAddress = "", containerId, ipAddress = "" } = container.runs.at(-1) ?? {};
    const isRunning = container.task?.phase === "running" && containerId !== undefined;
    const requested = portsOf(container.definition);
    // Only an adopted container runs without its ports.
    if (isRunning && container.ports.length === 0 && requested.length > 0) {
      const reserved = await ports.reserve(namespace, id, requested);
      await this.#request(id, (step, each) => operations.updateContainer(step, each, { ports: reserved }));
    }
    await ports.setBackends(namespace, id, isRunning ? [{ agentAddress, containerId, ipAddress }] : []);
  }

  #inBackground({ id }: Container, work: () => Promise<void>): void {
    const { signal, logger } = this.#engine;
    enqueue(this.#queues, id, work).catch((error: unknown) => {
      if (!signal.aborted)
        logger.warn("cannot update a container's ports or volumes", { id, error: errorMessage(error) });
    });
  }

  /** Includes changes that are not persisted yet. */
  #current(id: string): Tracked {
    const container = this.#core.state.containers.get(id);
    if (container === undefined) throw new EngineError(404, `No such container: ${id}`);
    return container;
  }

  async #request(...request: Parameters<DockerCore["request"]>): Promise<Accepted> {
    const accepted = await this.#core.request(...request);
    if (typeof accepted.progress === "object") throw errorOf(accepted.progress);
    return accepted;
  }

  async #expect(id: string, kind: Outcome["kind"], outcome: Promise<Outcome>): Promise<void> {
    const result = await outcome;
    if (result.kind === kind) return;
    await this.settled(id);
    throw errorOf("message" in result ? result : { status: 409, message: "the container was removed" });
  }

  async #callAgent(container: Tracked, call: typeof pauseContainer): Promise<void> {
    const { agentAddress, containerId } = container.runs.at(-1) ?? {};
    if (agentAddress === undefined || containerId === undefined) throw notRunning(container.id);
    if (container.task?.isUnreachable) throw errorOf(operations.unreachableRefusal(container));
    await call(this.#engine.agentClient, agentAddress, containerId).catch((error: unknown) => {
      if (error instanceof AgentError && error.status === 404) throw notRunning(container.id);
      throw new EngineError(500, `agent ${homeName(container.home)}: ${errorMessage(error)}`);
    });
  }

  /** Resolves to undefined after the timeout. */
  #within<Value>(timeoutMs: number, promise: Promise<Value>): Promise<Value | undefined> {
    return new Promise((resolve, reject) => {
      const timer = this.#engine.clock.after(timeoutMs, () => resolve(undefined));
      void promise.then(resolve, reject).finally(() => timer.cancel());
    });
  }
}

function stopSignalOf({ definition: { config } }: Container): number | undefined {
  return parseSignal(config.StopSignal ?? "");
}

function errorOf({ status, message }: Refusal): EngineError {
  return new EngineError(status, message);
}

function notRunning(id: string): EngineError {
  return new EngineError(409, `container ${id} is not running`);
}

function ignoreEngineError(error: unknown): void {
  if (!(error instanceof EngineError)) throw error;
}

// The execs of all containers. As in Docker, they are kept in memory only.

import { deferred } from "../../../kernel/deferred.ts";
import { containerEvent } from "../core/events.ts";
import type { Engine } from "../engine.ts";
import { EngineError } from "../http/errors.ts";
import type { Container } from "../model.ts";
import { getContainerOrTask } from "../swarm/containers/lookup.ts";
import { randomId } from "../volumes/request.ts";
import { startDetached, startSession } from "./exec-process.ts";
import { DOCKER_EXEC_RETENTION_MS, DOCKER_EXECS_EXITED_MAX, DOCKER_EXECS_MAX } from "./limits.ts";
import type { Exec, ExecConfig, ExecProcess, Execs, ProcessConfig, StartOptions } from "./model.ts";
import { type LiveRun, requireLiveRun } from "./runs.ts";

/** dockerd 26 reports this for every process that cannot start, also for a missing program. */
const CANNOT_START = 126;

export class ExecRegistry implements Execs {
  readonly #engine: Engine;
  readonly #byId = new Map<string, Exec>();
  readonly #byContainer = new Map<string, Set<Exec>>();

  constructor(engine: Engine) {
    this.#engine = engine;
    engine.signal.addEventListener("abort", () => {
      for (const exec of this.#byId.values()) this.forget(exec);
    });
  }

  idsOf(containerId: string): readonly string[] {
    return this.#of(containerId)
      .filter(({ exitCode }) => exitCode === null)
      .map(({ id }) => id);
  }

  find(namespace: string, id: string): { readonly exec: Exec; readonly container: Container } {
    const exec = this.#byId.get(id);
    const container = exec && getContainerOrTask(this.#engine, exec.containerId);
    if (exec === undefined || container?.namespace !== namespace)
      throw new EngineError(404, `No such exec instance: ${id}`);
    return { exec, container };
  }

  create(container: Container, config: ExecConfig): Exec {
    requireUnpausedRun(container);
    if (this.idsOf(container.id).length >= DOCKER_EXECS_MAX)
      throw new EngineError(
        429,
        `container ${container.id} already has ${DOCKER_EXECS_MAX} execs (DOCKER_EXECS_MAX)`,
      );
    const exited = this.#of(container.id).filter(({ exitCode }) => exitCode !== null);
    for (const old of exited.slice(0, -DOCKER_EXECS_EXITED_MAX)) this.forget(old);
    const id = randomId(this.#engine.random);
    const exec: Exec = {
      id,
      containerId: container.id,
      config,
      started: deferred(),
      isRunning: false,
      exitCode: null,
      pid: 0,
    };
    this.#byId.set(id, exec);
    this.#byContainer.set(container.id, (this.#byContainer.get(container.id) ?? new Set()).add(exec));
    this.#expireLater(exec);
    this.emit(exec, `exec_create: ${commandLine(config)}`);
    return exec;
  }

  async start(exec: Exec, container: Container, options: StartOptions): Promise<ExecProcess> {
    const run = requireUnpausedRun(container);
    if (exec.exitCode !== null) throw new EngineError(409, `Error: Exec command ${exec.id} has already run`);
    if (exec.isRunning) throw new EngineError(409, `Error: Exec command ${exec.id} is already running`);
    exec.isRunning = true;
    exec.expiry?.cancel();
    this.emit(exec, `exec_start: ${commandLine(exec.config)}`);
    try {
      const process = await this.#launch(exec, run, options);
      exec.pid = process.pid;
      exec.started.resolve(process);
      const exitCode = process.exitCode.then((code) => {
        this.#finish(exec, code);
        this.emit(exec, "exec_die", { exitCode: String(code) });
        return code;
      });
      return { ...process, exitCode };
    } catch (error) {
      exec.started.resolve(undefined);
      this.#finish(exec, CANNOT_START);
      throw error;
    }
  }

  emit({ id, containerId }: Exec, action: string, attributes: Readonly<Record<string, string>> = {}): void {
    const container = getContainerOrTask(this.#engine, containerId);
    if (container === undefined || container.definition.isInternal === true) return;
    this.#engine.events.emit(containerEvent(container, action, { execID: id, ...attributes }));
  }

  forget(exec: Exec): void {
    exec.expiry?.cancel();
    this.#byId.delete(exec.id);
    const siblings = this.#byContainer.get(exec.containerId);
    siblings?.delete(exec);
    if (siblings?.size === 0) this.#byContainer.delete(exec.containerId);
  }

  #launch(
    { id, config }: Exec,
    run: LiveRun,
    { isDetached = false, window = config.window, signal }: StartOptions,
  ): Promise<ExecProcess> {
    const engine = this.#engine;
    // A terminal needs a session, which reads its output.
    if (isDetached && config.hasTerminal !== true) return startDetached(engine, run, id, config);
    const ended = signal === undefined ? engine.signal : AbortSignal.any([engine.signal, signal]);
    return startSession(engine, run, id, { ...config, window }, ended);
  }

  #of(containerId: string): readonly Exec[] {
    return [...(this.#byContainer.get(containerId) ?? [])];
  }

  #finish(exec: Exec, exitCode: number): void {
    exec.isRunning = false;
    exec.exitCode = exitCode;
    if (this.#byId.has(exec.id)) this.#expireLater(exec);
  }

  #expireLater(exec: Exec): void {
    exec.expiry = this.#engine.clock.after(DOCKER_EXEC_RETENTION_MS, () => this.forget(exec));
  }
}

export function requireUnpausedRun(container: Container): LiveRun {
  if (container.status === "paused")
    throw new EngineError(409, `Container ${container.name} is paused, unpause the container before exec`);
  return requireLiveRun(container);
}

function commandLine({ argv: [program, ...args] }: ProcessConfig): string {
  return `${program} ${args.join(" ")}`;
}

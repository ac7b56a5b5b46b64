// The handlers that create, start, resize and inspect execs.

import { delay } from "../../../kernel/concurrency/timers.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { type ContainerInput, EOF } from "../../sdk/agent/index.ts";
import { authorizeLaunch } from "../containers/authorization.ts";
import type { Engine } from "../engine.ts";
import { EngineError } from "../http/errors.ts";
import type { Call, Reply } from "../http/route.ts";
import type { Container } from "../model.ts";
import { authorizeEntry, findContainerOrTask } from "../swarm/containers/lookup.ts";
import { windowParam } from "./attach.ts";
import { parseExecConfig, parseExecStart } from "./exec-request.ts";
import { requireUnpausedRun } from "./execs.ts";
import { HijackedClient } from "./hijacked.ts";
import { DOCKER_EXEC_RESIZE_WAIT_MS } from "./limits.ts";
import type { Exec, ExecConfig, ExecProcess } from "./model.ts";

export async function createExec(call: Call): Promise<Reply> {
  const { engine, caller, json } = call;
  const body = await json();
  const container = await findContainerOrTask(call, "change");
  const config = parseExecConfig(body, container);
  requireUnpausedRun(container);
  authorizeEntry(engine, container);
  await authorizeLaunch(engine, caller, asLaunched(container, config));
  return { status: 201, body: { Id: engine.execs.create(container, config).id } };
}

/** An exec needs the rights to launch its container now, with the exec's user and privileges. */
function asLaunched(container: Container, { user, isPrivileged }: ExecConfig): Container {
  const { definition } = container;
  const config = user ? { ...definition.config, User: user } : definition.config;
  const hostConfig = isPrivileged ? { ...definition.hostConfig, Privileged: true } : definition.hostConfig;
  return { ...container, definition: { ...definition, config, hostConfig } };
}

export async function startExec(call: Call): Promise<Reply | undefined> {
  const { engine, caller, params } = call;
  const body = await call.json();
  const { exec, container } = engine.execs.find(caller.namespace, params.id ?? "");
  const { isDetached, isRaw, window } = parseExecStart(body, exec.config);
  requireUnpausedRun(container);
  const starting = engine.execs.start(exec, container, { isDetached, window });
  if (isDetached) {
    copyOutput(await starting, exec.config).catch(() => undefined);
    return { status: 200 };
  }
  const client = new HijackedClient(call, isRaw, exec.config.hasInput === true);
  try {
    const process = await starting;
    if (exec.config.hasInput === true && process.input !== undefined)
      void copyInput(engine, exec, client, process.input);
    // The client reads the exit code as soon as the output has ended.
    await copyOutput(process, exec.config, client).finally(() => process.exitCode);
  } catch (error) {
    const isRefusal = error instanceof EngineError;
    const message = isRefusal
      ? error.message
      : `lost the connection to the container's agent: ${errorMessage(error)}`;
    await client.write(isRefusal ? "stdout" : "error", Buffer.from(`${message}\r\n`));
  }
  client.end();
  return undefined;
}

/** Continues without the client: as in Docker, the process outlives the connection. */
async function copyOutput(
  { output }: ExecProcess,
  { hasStdout, hasStderr }: ExecConfig,
  client?: HijackedClient,
): Promise<void> {
  for await (const { stream, bytes } of output) {
    if (stream === "stdout" ? hasStdout : hasStderr) await client?.write(stream, bytes);
  }
}

/** As in Docker, the end of the input closes stdin, but detaches from a terminal. */
async function copyInput(
  { execs }: Engine,
  exec: Exec,
  client: HijackedClient,
  input: ContainerInput,
): Promise<void> {
  const forward = async (bytes: Uint8Array): Promise<void> => {
    if (!input.type(bytes)) await input.drained();
  };
  if ((await client.copyInput(forward, exec.config.detachKeys)) === "detached")
    execs.emit(exec, "exec_detach");
  if (exec.config.hasTerminal === true) client.end();
  else input.type(EOF);
}

export async function resizeExec({ engine, caller, params, query, signal }: Call): Promise<Reply> {
  const window = windowParam(query);
  const { exec, container } = engine.execs.find(caller.namespace, params.id ?? "");
  requireUnpausedRun(container);
  // The CLI sends its first resize while the exec is starting.
  const process = await Promise.race([
    exec.started.promise,
    delay(engine.clock, DOCKER_EXEC_RESIZE_WAIT_MS, signal),
  ]);
  if (exec.exitCode !== null) throw new EngineError(404, `process does not exist ${exec.id}: not found`);
  if (process === undefined) throw new EngineError(409, "timeout waiting for exec session ready");
  if (exec.config.hasTerminal === true) process.input?.resize(window);
  return { status: 200 };
}

export function inspectExec({ engine, caller, params }: Call): Reply {
  const { exec, container } = engine.execs.find(caller.namespace, params.id ?? "");
  const { argv, hasTerminal = false, isPrivileged = false, hasInput = false, ...config } = exec.config;
  const user = config.user || container.definition.config.User;
  const body = {
    ID: exec.id,
    Running: exec.isRunning,
    ExitCode: exec.exitCode,
    ProcessConfig: {
      tty: hasTerminal,
      entrypoint: argv[0],
      arguments: argv.slice(1),
      privileged: isPrivileged,
      ...(user ? { user } : {}),
    },
    OpenStdin: hasInput,
    OpenStderr: config.hasStderr,
    OpenStdout: config.hasStdout,
    CanRemove: false,
    ContainerID: container.id,
    DetachKeys: Buffer.from(config.detachKeys ?? []).toString("base64"),
    Pid: exec.pid,
  };
  return { status: 200, body };
}

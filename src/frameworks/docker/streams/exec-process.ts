// Runs the process of an exec on the container's agent.

import type { CommandInfo, ContainerInfo } from "../../../contract/types.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { toShellExitCode } from "../../../kernel/wait-status.ts";
import {
  AgentError,
  agentCall,
  ContainerInput,
  containerId,
  EOF,
  openAgentCall,
  readProcessOutput,
  waitForExitStatus,
} from "../../sdk/agent/index.ts";
import { dockerExecMessage } from "../core/launch-failures.ts";
import type { EngineBase } from "../engine.ts";
import { EngineError, invalid } from "../http/errors.ts";
import type { ExecProcess, ProcessConfig } from "./model.ts";
import type { LiveRun } from "./runs.ts";

/** The exit code of a process that was killed because its agent or its connection was lost. */
const KILLED = 137;
const RUNC_PREFIX = "OCI runtime exec failed: exec failed: ";

/**
 * Starts a session, whose process is killed when the signal is aborted.
 * @throws EngineError 503 if the agent is unavailable, and otherwise with the reason why the process cannot start
 */
export async function startSession(
  { agentClient }: EngineBase,
  { agentAddress: agent, containerId: parent }: LiveRun,
  execId: string,
  config: ProcessConfig,
  signal: AbortSignal,
): Promise<ExecProcess> {
  const id = containerId([parent, execId]);
  const launch = { container_id: id, ...launchOf(config) };
  const call = { type: "LAUNCH_NESTED_CONTAINER_SESSION", launch_nested_container_session: launch } as const;
  const response = await openAgentCall(agentClient, agent, call, signal).catch((error: unknown) =>
    rethrowLaunchError(error, config),
  );
  const exitCode = waitForExitStatus(agentClient, agent, id).then(exitCodeOf);
  const process = {
    pid: Number(response.headers["tepui-pid"] ?? 0),
    exitCode,
    output: readProcessOutput(response),
  };
  const input = await ContainerInput.open(agentClient, agent, id);
  if (config.hasInput === true || config.hasTerminal === true) {
    void exitCode.then(() => input.close());
    return { ...process, input };
  }
  input.type(EOF);
  input.finish().catch(() => undefined);
  return process;
}

/** Starts a process without streams, which outlives this leadership term. @throws as `startSession` does */
export async function startDetached(
  { agentClient, signal }: EngineBase,
  { agentAddress: agent, containerId: parent }: LiveRun,
  execId: string,
  config: ProcessConfig,
): Promise<ExecProcess> {
  const container_id = containerId([parent, execId]);
  const launch = {
    type: "LAUNCH_CONTAINER",
    launch_container: { container_id, ...launchOf(config) },
  } as const;
  const removal = { type: "REMOVE_CONTAINER", remove_container: { container_id } } as const;
  const remove = (): void => void agentCall(agentClient, agent, removal).catch(() => undefined);
  await agentCall(agentClient, agent, launch).catch((error: unknown) => {
    remove();
    rethrowLaunchError(error, config);
  });
  const exitCode = waitForExitStatus(agentClient, agent, container_id, signal)
    .then(exitCodeOf)
    .finally(remove);
  return { pid: 0, exitCode, output: [] };
}

function launchOf(config: ProcessConfig): {
  readonly command: CommandInfo;
  readonly container: ContainerInfo;
} {
  const { argv, env = [], user, workingDir, isPrivileged, hasTerminal, window } = config;
  if (workingDir && !workingDir.startsWith("/"))
    throw invalid(`${RUNC_PREFIX}Cwd must be an absolute path: unknown`);
  const variables = env.map((entry) => {
    const at = entry.indexOf("=");
    return { name: entry.slice(0, at), value: entry.slice(at + 1) };
  });
  const parameters = [
    ...(workingDir ? [{ key: "workdir", value: workingDir }] : []),
    ...(isPrivileged === true ? [{ key: "privileged", value: "true" }] : []),
  ];
  const terminal =
    hasTerminal === true ? { tty_info: window === undefined ? {} : { window_size: window } } : {};
  return {
    command: {
      shell: false,
      value: argv[0] ?? "",
      arguments: argv,
      environment: { variables },
      ...(user ? { user } : {}),
    },
    container: { type: "DOCKER", docker: { image: "", parameters }, ...terminal },
  };
}

function exitCodeOf(waitStatus: number | null): number {
  return waitStatus === null ? KILLED : toShellExitCode(waitStatus);
}

function rethrowLaunchError(error: unknown, config: ProcessConfig): never {
  if (!(error instanceof AgentError) || error.status === 503)
    throw new EngineError(503, `the container's agent is unavailable: ${errorMessage(error)}`);
  throw new EngineError(error.status === 403 ? 403 : 400, launchMessage(error, config));
}

/** Uses Docker's messages, which clients match. */
function launchMessage({ message, reason }: AgentError, { user }: ProcessConfig): string {
  if (reason === "command-not-found") return `${RUNC_PREFIX}${dockerExecMessage(message)}: unknown`;
  // With USER:GROUP, only the agent's message says which of the two is missing.
  if (reason === "unknown-user" && user)
    return `unable to find user ${user}: ${user.includes(":") ? message : "no matching entries in passwd file"}`;
  return /OCI runtime exec failed.*/s.exec(message)?.[0] ?? message;
}

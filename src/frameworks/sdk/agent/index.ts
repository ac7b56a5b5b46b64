// `tepui/sdk/agent`: a client for the agents' HTTP API, with which a framework reaches into its running containers.

export { agentCall, openAgentCall } from "./calls.ts";
export { AgentClient, AgentError, type AgentRequest, responseTo } from "./client.ts";
export { type AgentClientOptions, connectToAgents } from "./connect.ts";
export {
  listProcesses,
  pauseContainer,
  readStatistics,
  resizeContainer,
  resumeContainer,
  signalContainer,
} from "./control.ts";
export { DetachKeyDetector, parseDetachKeys } from "./detach-keys.ts";
export { exportFiles, type FileLocation, readArchive, statPath, writeArchive } from "./files.ts";
export { copyLayer, listChanges, listLayers, removeLayer } from "./layers.ts";
export { readLogMessages } from "./logs.ts";
export {
  ContainerInput,
  containerId,
  EOF,
  readProcessOutput,
  type TerminalWindow,
  waitForExitStatus,
} from "./process-io.ts";
export { type InputResult, sendInput } from "./task-input.ts";
export { acceptSocketClient, openTunnel, type TunnelTarget } from "./tunnel.ts";

// The masters' admission check, with which a framework learns whether tasks could start before it stops others.
import type { TaskInfo } from "../types.ts";

export const ADMISSION_PATH = "/tepui/v1/admission";
/** The tasks of one request, and the tasks that they replace. */
export const ADMISSION_TASKS_MAX = 1_000;

/** Tasks that a framework wants to start in place of others. */
export interface AdmissionRequest {
  /** The framework that would launch the tasks. */
  readonly frameworkId: string;
  /** The role that they would run in. */
  readonly role: string;
  /**
   * Tasks that start together on one agent. Their agent id is ignored, and of their resources only the amounts count.
   * The label TEPUI_PLACEMENT declares their constraints and fixed host ports.
   */
  readonly tasks: readonly TaskInfo[];
  /** The ids of the framework's tasks that stop first. Their resources count as free, and their agents are tried first. */
  readonly replaces?: readonly string[];
  /** The only agent to consider. */
  readonly agentId?: string;
  /** Agents not to consider. */
  readonly excludedAgentIds?: readonly string[];
}

/** The result of an admission check. */
export interface AdmissionVerdict {
  /** After `pending`, repeat the request: an agent is still pulling an image, for example. */
  readonly status: "passed" | "pending" | "refused";
  /** Empty if the check has passed. */
  readonly reason: string;
  /** The agent that has passed, or is being checked. The check reserves nothing on it. */
  readonly agentId?: string;
}

/** The length of a probe's ids, host and path. */
export const PROBE_TEXT_CHARACTERS_MAX = 4_096;

/** A probe that a task's agent sends to the task. */
export interface TaskProbe {
  /** Chosen by the framework. A request with the same id gets the result of the same probe. */
  readonly id: string;
  /** The framework that has launched the task. */
  readonly frameworkId: string;
  /** The task to probe. */
  readonly taskId: string;
  /** `TCP` only connects. The others send a GET, and do not verify certificates. */
  readonly protocol: "HTTP" | "HTTPS" | "TCP";
  /** An address of the task's container. Any other value stands for its agent's address. */
  readonly host: string;
  /** A port of the container, or one of the task's host ports. */
  readonly port: number;
  /** Of the GET request. */
  readonly path: string;
  /** How long the agent waits for the task's response. */
  readonly timeoutMs: number;
}

/**
 * After `pending`, repeat the request. `no-response`: the agent has not responded to the leader. `unsupported`: the agent
 * cannot send this probe.
 */
export type TaskProbeResult =
  | { readonly kind: "connected" }
  | { readonly kind: "status"; readonly status: number }
  | { readonly kind: "failed"; readonly error: string }
  | { readonly kind: "pending" }
  | { readonly kind: "no-response" }
  | { readonly kind: "unsupported" };

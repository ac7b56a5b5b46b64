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

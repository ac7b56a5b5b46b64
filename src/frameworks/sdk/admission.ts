// The client of the masters' admission check.
import {
  ADMISSION_PATH,
  type AdmissionRequest,
  type AdmissionVerdict,
  type TaskProbe,
  type TaskProbeResult,
} from "../../contract/admission/api.ts";
import { encodeJson } from "../../contract/codec/codec.ts";
import { messageTypes } from "../../contract/message-types.ts";
import { FrameworkError } from "./errors.ts";
import { connectToLeader, type LeaderClient } from "./transport/leader-client.ts";
import type { VolumesOptions } from "./volumes.ts";

/** Asks the masters whether tasks could start, before a framework stops the tasks that they replace. */
export class Admission {
  readonly #client: LeaderClient;

  /** @throws Error if `masters` is empty or contains an invalid address */
  constructor(options: Omit<VolumesOptions, "owner">) {
    this.#client = connectToLeader(options);
  }

  /**
   * Checks constraints, quota, resources, host ports and disk space, and pulls the images on the chosen agent.
   * @throws FrameworkError if the masters reject the request or no leader responds
   */
  async check(request: AdmissionRequest): Promise<AdmissionVerdict> {
    const body = JSON.stringify(admissionFields(request));
    const { status, text } = await this.#client.requestText({ method: "POST", path: ADMISSION_PATH, body });
    if (status !== 200) throw new FrameworkError("refused", text, status);
    return JSON.parse(text) as AdmissionVerdict;
  }

  /**
   * Has a task's agent probe the task. The result tells a faulty task from one that only the framework cannot reach.
   * @throws FrameworkError if no leader responds
   */
  async probe(probe: TaskProbe): Promise<TaskProbeResult> {
    const body = JSON.stringify({ frameworkId: probe.frameworkId, probe });
    const { status, text } = await this.#client.requestText({ method: "POST", path: ADMISSION_PATH, body });
    return status === 200 ? (JSON.parse(text) as TaskProbeResult) : { kind: "unsupported" };
  }

  /** Aborts the requests in flight. Optional: an idle client does not keep the process alive. */
  close(): void {
    this.#client.close();
  }
}

/** The JSON object in the body of the request. */
export function admissionFields(
  request: AdmissionRequest,
): Omit<AdmissionRequest, "tasks"> & { readonly tasks: unknown[] } {
  const tasks = request.tasks.map((task): unknown => JSON.parse(encodeJson(messageTypes.TaskInfo, task)));
  return { ...request, tasks };
}

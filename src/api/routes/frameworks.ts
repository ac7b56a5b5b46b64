// The routes that frameworks use besides the scheduler API. The handlers authorize by the framework's principal.
import * as z from "zod";
import { TIME_LIMIT_SECONDS_MAX } from "../../access/limits.ts";
import {
  ADMISSION_TASKS_MAX,
  type AdmissionVerdict,
  PROBE_TEXT_CHARACTERS_MAX,
  type TaskProbeResult,
} from "../../contract/admission/api.ts";
import { INVENTORY_AGENTS_MAX, type Inventory } from "../../contract/calls/inventory.ts";
import { json } from "../../contract/calls/route.ts";
import { asId, type FrameworkId, type TaskId } from "../../kernel/ids.ts";
import { EXTENDED_TASKS_MAX } from "../../state/scheduling/limits.ts";
import { fields, ID, list, type MasterRoutes, must } from "./fields.ts";

const FRAMEWORK_ID = ID.transform(asId<FrameworkId>);
const IDS = list(z.string()).max(ADMISSION_TASKS_MAX).optional();
const PROBE_TEXT = z.string().max(PROBE_TEXT_CHARACTERS_MAX);
const PROBE = fields("TaskProbe", {
  id: PROBE_TEXT,
  taskId: PROBE_TEXT,
  protocol: z.enum(["HTTP", "HTTPS", "TCP"]),
  host: PROBE_TEXT,
  port: z.int().min(1).max(65_535),
  path: PROBE_TEXT,
  timeoutMs: z.number().min(0),
});

export const FRAMEWORK_ROUTES = {
  /**
   * Check whether tasks could start, and pull their images. The body is the SDK's `AdmissionRequest`. Requires `use_stores` for the
   * framework's principal, and the permissions of the launch. With only `frameworkId` and `probe`, the task's agent probes the task.
   */
  "POST /tepui/v1/admission": {
    body: fields("AdmissionRequest", {
      frameworkId: FRAMEWORK_ID,
      role: z.string().optional(),
      tasks: z.array(z.unknown()).max(ADMISSION_TASKS_MAX).optional(),
      replaces: IDS,
      agentId: z.string().optional(),
      excludedAgentIds: IDS,
      probe: PROBE.optional(),
    }),
    response: json<AdmissionVerdict | TaskProbeResult>("AdmissionResult"),
  },
  /**
   * Get a framework's tasks and persistent volumes (internal). The built-in frameworks read it after a restore. Requires `use_stores`
   * for their principal.
   */
  "POST /tepui/v1/inventory": {
    body: fields("InventoryRequest", {
      frameworkId: FRAMEWORK_ID.optional(),
      name: z
        .string()
        .optional()
        .describe("Without an id: selects the client's disconnected framework of this name that has tasks."),
      agents: list(z.string())
        .max(INVENTORY_AGENTS_MAX)
        .default([])
        .describe("The agents to describe. Unreachable ones are skipped."),
      since: z.number().default(0).describe("Only the tasks launched after this time, in Unix milliseconds."),
    }),
    response: json<Inventory>(),
  },
  /** Extend the time limit of running tasks; needs `teardown_frameworks` for their framework's principal. */
  "PUT /tepui/v1/task-time-limits": {
    body: fields("TaskTimeLimitsRequest", {
      frameworkId: FRAMEWORK_ID,
      taskIds: list(ID.transform(asId<TaskId>)).max(
        EXTENDED_TASKS_MAX,
        must(`list at most ${EXTENDED_TASKS_MAX} tasks (EXTENDED_TASKS_MAX)`),
      ),
      timeLimitSeconds: z.int().min(1).max(TIME_LIMIT_SECONDS_MAX),
    }),
    statuses: { 409: "The limit is shorter, exceeds the namespace's maximum, or would delay a hold." },
  },
} as const satisfies MasterRoutes;

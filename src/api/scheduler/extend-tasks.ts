// PUT /tepui/v1/task-time-limits: gives running tasks a longer time limit.
import { findAnyFramework, frameworkAclObject } from "../../state/visibility/acl-objects.ts";
import { submitCommand } from "../context.ts";
import type { Handler } from "../endpoints/request.ts";

export const extendTasks: Handler<"PUT /tepui/v1/task-time-limits"> = async (context, request) => {
  const body = request.parse();
  if (!body.ok) return body.error;
  const { frameworkId, taskIds, timeLimitSeconds } = body.value;
  const state = context.master.state();
  const framework = findAnyFramework(state, frameworkId);
  const object = framework === undefined ? {} : frameworkAclObject(framework);
  const denial = context.gate.authorize(request.principal, [{ permission: "teardown_frameworks", object }]);
  if (denial !== null) return denial;
  const command = {
    kind: "extend-tasks",
    frameworkId,
    taskIds,
    timeLimitMs: timeLimitSeconds * 1_000,
  } as const;
  return await submitCommand(context, command, request.target);
};

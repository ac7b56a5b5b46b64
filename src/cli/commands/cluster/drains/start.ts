// Asks the leader to check a drain, and to start it.

import { routeRequest } from "../../../../contract/calls/route-request.ts";
import type { DrainPreview } from "../../../../kernel/agents/drain-plan.ts";
import type { DrainRequestBody } from "../../../../kernel/agents/drain-run.ts";
import { AccessDeniedError, expectOk, RejectedError } from "../../../client/http.ts";
import { callLeader, clusterTarget, READ_TIMEOUT_MS, requestLeader } from "../../../client/masters.ts";
import type { OperatorFlags } from "../../../flags/client-settings.ts";
import { LIST_COMMAND } from "../agent-calls.ts";
import type { FollowedDrain, Progress } from "./follow.ts";

const HANDED_OVER: Progress = { step: "tasks", moves: [] };

export async function startDrain(body: DrainRequestBody, flags: OperatorFlags): Promise<FollowedDrain> {
  const response = await post(body, flags);
  const [first = HANDED_OVER] = "drains" in response ? response.drains : [];
  const query = { agent: body.agent };
  const poll = async (): Promise<Progress> => {
    const listing = await callLeader(clusterTarget(flags), "GET /tepui/v1/drains", { query }).catch(
      (error: unknown) => {
        if (error instanceof RejectedError && body.markGone === true) return { drains: [HANDED_OVER] };
        throw error;
      },
    );
    const [status] = listing.drains;
    if (status === undefined) throw new RejectedError(`the drain was canceled; see ${LIST_COMMAND}`);
    return status;
  };
  return { first, poll: acrossRestarts(poll, flags) };
}

/** Undefined if the user may not drain the agent, who still gets the rest of a dry run. */
export async function previewDrain(
  body: DrainRequestBody,
  flags: OperatorFlags,
): Promise<DrainPreview | undefined> {
  const response = await post({ ...body, dryRun: true }, flags).catch((error: unknown) => {
    if (!(error instanceof AccessDeniedError)) throw error;
  });
  return response && "moves" in response ? response : undefined;
}

async function post(body: DrainRequestBody, flags: OperatorFlags) {
  const { method, path, read } = routeRequest("POST /tepui/v1/drains", { body });
  return read(
    expectOk(await requestLeader(clusterTarget(flags), path, { method, body, timeoutMs: READ_TIMEOUT_MS })),
  );
}

/** A cluster's only master refuses connections while it restarts. */
function acrossRestarts(poll: () => Promise<Progress>, { timeout }: OperatorFlags): () => Promise<Progress> {
  let last: { readonly progress: Progress; readonly atMs: number } = {
    progress: { step: "batch-tasks", moves: [] },
    atMs: performance.now(),
  };
  return async () => {
    try {
      last = { progress: await poll(), atMs: performance.now() };
    } catch (error) {
      const isFinal = error instanceof AccessDeniedError || error instanceof RejectedError;
      if (isFinal || performance.now() > last.atMs + timeout * 1_000) throw error;
    }
    return last.progress;
  };
}

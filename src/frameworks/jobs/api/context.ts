// The types of the jobs' routes and handlers.
import type { Reply } from "../../shared/api/reply.ts";
import type { ApiRequest } from "../../shared/api/request.ts";
import type { RequestScope, RouteSpec } from "../../shared/api/route.ts";
import type { RunningJobs } from "../core/ports.ts";

export interface JobsRoute extends RouteSpec {
  readonly handle: JobsHandler;
}

export type JobsHandler = (
  jobs: RunningJobs,
  request: ApiRequest,
  scope: RequestScope,
) => Reply | Promise<Reply>;

// The types that connect the jobs routes to the API server.
import type { Reply } from "../../shared/api/reply.ts";
import type { ApiRequest } from "../../shared/api/request.ts";
import type { RunningJobs } from "../core/ports.ts";

export interface JobsApiContext {
  /** Undefined while this process is the leader but the jobs framework has not started yet. */
  readonly jobs?: RunningJobs;
}

/** An entry in the API's route table. */
export interface JobsRoute {
  readonly method: "GET" | "POST" | "PUT" | "DELETE";
  readonly path: string;
  readonly permission: "view" | "change";
  readonly handle: (context: JobsApiContext, request: ApiRequest) => Reply | Promise<Reply>;
  readonly body?: "json" | "any";
}

export type JobsHandler = (jobs: RunningJobs, request: ApiRequest) => Reply | Promise<Reply>;

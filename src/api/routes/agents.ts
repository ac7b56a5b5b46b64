// The routes for pools, drains, maintenance windows and log forwarding.
import * as z from "zod";
import { json } from "../../contract/calls/route.ts";
import { DRAIN_SECONDS_MAX } from "../../contract/drains/limits.ts";
import { KNOWN_MASTERS_MAX } from "../../contract/limits.ts";
import type { LogForwardingInfo } from "../../contract/task-logs.ts";
import type { DrainPreview } from "../../kernel/agents/drain-plan.ts";
import type { DrainStatus } from "../../kernel/agents/drain-run.ts";
import type { CloudOrders, PoolInfo, PoolListing } from "../../kernel/agents/pools.ts";
import { MACHINES_MAX } from "../../state/limits.ts";
import { FLAG, fields, ID, list, type MasterRoutes, must, onlyFields } from "./fields.ts";

export interface DrainList {
  readonly drains: readonly DrainStatus[];
}

const TEXT = z.string().exactOptional();
const WHOLE = z.int32(must("be a whole number")).exactOptional();
const NAMES = list(z.string());
const POOL = onlyFields("PoolRequest", {
  name: TEXT,
  min: WHOLE,
  max: WHOLE,
  order: WHOLE,
  bootSeconds: WHOLE,
  idleSeconds: WHOLE,
  ephemeral: FLAG,
  reserved: FLAG,
  machine: z.string(must('be null, or such as "cpus:8;mem:32G"')).nullable().exactOptional(),
  attributes: z.record(z.string(), z.string()).exactOptional(),
});
const POOL_INFO = json<PoolInfo>("Pool");
const NO_POOL = { 404: "No such pool." };
const EMPTY = json<Record<string, never>>("Empty");

const SECONDS = z.number().min(0).max(DRAIN_SECONDS_MAX).exactOptional();
const CONSENT = { keepVolumes: FLAG, stopContainers: FLAG };
/** The schedule has signed 64-bit nanoseconds. */
const SCHEDULE_MS_MAX = Number(2n ** 63n / 1_000_000n);
const MILLISECONDS = z.int().min(0).max(SCHEDULE_MS_MAX);
const FROM_1970_TO_2261 = must("be a time from 1970 to 2261");
const FORWARDING = json<LogForwardingInfo>("LogForwarding");

export const AGENT_ROUTES = {
  /** List the pools with their machines. */
  "GET /tepui/v1/pools": { needs: ["get_endpoints"], response: json<PoolListing>("PoolList") },
  /** Get a pool. */
  "GET /tepui/v1/pools/{name}": { needs: ["get_endpoints"], response: POOL_INFO, statuses: NO_POOL },
  /** Create a pool. */
  "POST /tepui/v1/pools": {
    needs: ["change_members"],
    body: POOL,
    response: POOL_INFO,
    statuses: { 409: "The pool exists with other settings, or a limit is reached." },
  },
  /** Change the given settings of a pool. */
  "PUT /tepui/v1/pools/{name}": {
    needs: ["change_members"],
    body: POOL,
    response: POOL_INFO,
    statuses: { ...NO_POOL, 409: "The pool's volumes or machines prevent the change." },
  },
  /** Delete a pool. */
  "DELETE /tepui/v1/pools/{name}": {
    needs: ["change_members"],
    response: EMPTY,
    statuses: { ...NO_POOL, 409: "The pool has machines." },
  },
  /** Create a pool's invitation, optionally for more `masters`. */
  "POST /tepui/v1/pools/{name}/invitations": {
    needs: ["manage_tokens"],
    body: fields("PoolInvitationRequest", {
      masters: list(z.string(), must(`be a list of at most ${KNOWN_MASTERS_MAX} addresses`))
        .max(KNOWN_MASTERS_MAX)
        .default([]),
    }),
    response: json<{ readonly id: string; readonly invitation: string }>("PoolInvitation"),
  },
  /** Create a token that can only run the pool. */
  "POST /tepui/v1/pools/{name}/tokens": {
    needs: ["manage_tokens"],
    response: json<{ readonly id: string; readonly token: string }>("PoolToken"),
  },
  /** Report the cloud's machines, and get orders; needs the pool's token or `change_members`. */
  "POST /tepui/v1/pools/{name}/sync": {
    body: fields("PoolSyncRequest", {
      runner: z.string().describe("Unique to one process. A pool has one at a time."),
      created: NAMES,
      failed: list(z.object({ name: z.string(), message: z.string() })),
      list: z.object({ names: NAMES, deleted: NAMES }).exactOptional(),
      error: TEXT,
    }),
    response: json<CloudOrders>(),
    statuses: { 409: "The leader does not size the pool, or another process has its orders." },
  },
  /** Get the invitation of an ordered machine; needs the pool's token or `change_members`. */
  "POST /tepui/v1/pools/{name}/machines/{machine}/invitation": {
    response: json<{ readonly invitation: string }>("MachineInvitation"),
    statuses: { 409: "The machine is not ordered, or has joined." },
  },
  /** Delete an ordered machine that has no agent, with its data. */
  "DELETE /tepui/v1/pools/{name}/machines/{machine}": {
    needs: ["change_members"],
    response: EMPTY,
    statuses: { 404: "There is no such pool or machine.", 409: "The machine has an agent." },
  },
  /** Get the step of each drain that the user may start, and what it waits for. */
  "GET /tepui/v1/drains": { query: { agent: "An ID or a hostname." }, response: json<DrainList>() },
  /** Drain an agent as `tepui agents drain` does; needs `drain_agents`, and for `markGone` also `mark_agents_gone`. */
  "POST /tepui/v1/drains": {
    body: onlyFields("DrainRequest", {
      agent: ID,
      waitSeconds: SECONDS,
      maxGraceSeconds: SECONDS,
      force: FLAG,
      markGone: FLAG,
      ...CONSENT,
      dryRun: FLAG,
    }),
    response: json<DrainList | DrainPreview>("DrainResponse"),
    statuses: {
      409: "Volumes or containers cannot move, so nothing was stopped.",
      501: "The upgrade is not finalized.",
    },
  },
  /** Set the maintenance window of some hosts. */
  "PUT /tepui/v1/maintenance": {
    needs: ["update_maintenance_schedules"],
    body: onlyFields("MaintenanceWindowRequest", {
      hosts: list(ID).min(1).max(MACHINES_MAX),
      startMs: z.int().min(0, FROM_1970_TO_2261).max(SCHEDULE_MS_MAX, FROM_1970_TO_2261),
      durationMs: MILLISECONDS.optional(),
      drain: onlyFields("WindowDrainRequest", { leadMs: MILLISECONDS, ...CONSENT }).optional(),
    }),
  },
  /** Remove hosts from the maintenance schedule. */
  "DELETE /tepui/v1/maintenance": {
    needs: ["update_maintenance_schedules"],
    required: { host: "A hostname or an IP address. May be repeated." },
  },
  /** Get the log collector, without its credentials. */
  "GET /tepui/v1/log-forwarding": { needs: ["get_endpoints"], response: FORWARDING },
  /** Forward the output of all tasks to a collector. */
  "PUT /tepui/v1/log-forwarding": {
    needs: ["change_members"],
    query: { force: "`true` sends no test record." },
    body: onlyFields("LogForwardingRequest", {
      url: z.string(),
      headers: z.record(z.string(), z.string()).exactOptional(),
      ca: TEXT,
      cert: TEXT,
      key: TEXT,
    }),
    response: FORWARDING,
    statuses: { 409: "An agent cannot send a test record." },
  },
  /** Stop forwarding logs. */
  "DELETE /tepui/v1/log-forwarding": { needs: ["change_members"], response: FORWARDING },
} as const satisfies MasterRoutes;

// The routes for the masters themselves, for diagnostics and usage, and between Tepui's own components.
import * as z from "zod";
import type { ReachabilityReport } from "../../contract/calls/reachability.ts";
import { json } from "../../contract/calls/route.ts";
import type { UpgradeView } from "../../contract/calls/upgrade.ts";
import type { LeaderReport } from "../../contract/election/protocol.ts";
import type { AccountingReport } from "../../contract/usage/accounting.ts";
import type { Readable, WhyReport } from "../../explain/cluster/why.ts";
import type { WaitReport } from "../../explain/queue/queue-report-model.ts";
import { DEFAULT_PORTS, formatAddress, parseAddress } from "../../kernel/address.ts";
import { asId, type MemberId } from "../../kernel/ids.ts";
import type { MemberView } from "../../master/members.ts";
import type { OperatorAction } from "../../state/model.ts";
import { ID_CHARACTERS_MAX } from "../limits.ts";
import type { Usage } from "../usage/collect.ts";
import { ID, type MasterRoutes, must } from "./fields.ts";
import type { MasterStatus } from "./status.ts";

export interface Members {
  readonly leader: string;
  readonly lastIndex: number;
  readonly groupId: string | null;
  readonly members: readonly MemberView[];
}

export interface MembershipRefusal {
  readonly refused: string;
  /** The ids of the store keys that the member lacks. */
  readonly missing?: readonly string[];
}

/** The names that `tepui master --member` can express. */
const MEMBER_ID = z
  .string(must(`be a member's name: 1 to ${ID_CHARACTERS_MAX} characters without spaces, "=", "," and ";"`))
  .max(ID_CHARACTERS_MAX)
  .regex(/^[^\s=,;]+$/)
  .transform(asId<MemberId>);

function address(defaultPort: number) {
  const normalized = ID.transform((given) => {
    const parsed = parseAddress(given, defaultPort);
    return parsed.ok ? formatAddress(parsed.value) : undefined;
  });
  return normalized.pipe(z.string(must("be host:port")));
}

const MEMBERSHIP_CHANGE = z.discriminatedUnion("kind", [
  z.object({
    kind: z.literal("add-learner"),
    id: MEMBER_ID,
    raftAddress: address(DEFAULT_PORTS.raft),
    apiAddress: address(DEFAULT_PORTS.api),
  }),
  z.object({ kind: z.enum(["promote", "remove"]), id: MEMBER_ID }),
  z.object({ kind: z.literal("transfer"), id: MEMBER_ID.nullish() }),
]);

const CLUSTER_WIDE = { needs: ["view_roles"], requiresAllObjects: true } as const;

export const CLUSTER_ROUTES = {
  /** Get this master's Raft status and the leader's address. */
  "ANY /tepui/v1/status": { servedBy: "each", response: json<MasterStatus>() },
  /** Test TCP connections from this master to the other masters, and to agents. */
  "GET /tepui/v1/reachability": {
    servedBy: "each",
    needs: ["get_endpoints"],
    query: { agent: "An agent's ID. May be repeated." },
    response: json<ReachabilityReport>("Reachability"),
  },
  /** List the Raft members and their replication progress. */
  "GET /tepui/v1/members": { needs: ["get_endpoints"], response: json<Members>() },
  /** Add, promote or remove a member, or transfer leadership. */
  "POST /tepui/v1/members": {
    needs: ["change_members"],
    body: MEMBERSHIP_CHANGE.meta({ title: "MembershipChange" }),
    response: json<Members | Pick<Members, "leader">>("MembershipResult"),
    statuses: { 409: ["The change was rejected. `refused` gives the reason.", json<MembershipRefusal>()] },
  },
  /** Find the leader, or wait for the next one. The master ignores the client's credentials. */
  "GET /tepui/v1/leader": {
    servedBy: "each",
    isPublic: true,
    query: { after: "Waits for up to 30 s until the master knows the leader of a later term." },
    response: json<LeaderReport>(),
  },
  /** Explain why a framework gets no offers or a task is pending. */
  "ANY /tepui/v1/why": {
    ...CLUSTER_WIDE,
    required: { subject: "The ID or name of a framework, task or role." },
    query: {
      needs: "The resources to check for, such as `cpus:2;mem:1024`.",
      wanted: "An alias of `needs`.",
      namespace: "Also hide what the members of this namespace may not view.",
    },
    response: json<readonly Readable<WhyReport>[]>("WhyReports"),
    statuses: { 404: "No such subject." },
  },
  /** Find out why a new task would wait. It costs much less than a report. */
  "GET /tepui/v1/wait": {
    ...CLUSTER_WIDE,
    required: {
      framework: "The ID of the task's framework.",
      needs: "The task's resources, such as `cpus:2;mem:1024`.",
    },
    query: { role: "The task's role. Default: `*`." },
    response: json<{ readonly wait: WaitReport | null }>("NewTaskWait"),
    statuses: { 404: "No such framework." },
  },
  /** List recent operator actions. */
  "GET /tepui/v1/orders": {
    needs: ["get_endpoints"],
    response: json<{ readonly orders: readonly OperatorAction[] }>("AuditLog"),
  },
  /** Get the allocated CPU, memory and GPU hours. Covers up to a year, and only the namespaces that the client may view. */
  "GET /tepui/v1/accounting": {
    servedBy: "each",
    ...CLUSTER_WIDE,
    query: {
      since: "A duration such as `7d`, or a time such as `2026-12-21`, in UTC by default. Default: `7d`.",
      until: "The end of the period, in the same form. Default: `now`.",
      by: "`namespace`, `user` or `job`. Default: `namespace`.",
      namespace: "A namespace.",
    },
    response: json<AccountingReport>(),
    statuses: { 501: "The cluster has not started to record usage." },
  },
  /**
   * Get allocated and used CPU, memory and GPUs over time. Sums the samples of the tasks that match all parameters and that
   * the client may view.
   */
  "GET /tepui/v1/usage": {
    servedBy: "each",
    ...CLUSTER_WIDE,
    query: {
      at: "The end of the window. Default: now.",
      window: "A duration from `1m` to `24h`. Default: `1h`.",
      namespace: "A namespace.",
      service: "The path of a service.",
      job: "The ID of a job.",
      framework: "The ID of a framework.",
      agent: "The ID of an agent.",
      gpusSince: "A time in the last year. Gives one point, for all workloads with GPUs.",
      agents: "The IDs of up to 100 agents, separated by commas. Adds `byAgent`.",
      byTask: "`true` adds `byTask`. Requires `service` or `job`.",
      task: "The ID of a task. Requires `framework` and `agent`.",
    },
    response: json<Usage>(),
    statuses: { 404: "The agent is not in the cluster." },
  },
  /** Get the log format, and the versions of agents and services processes. */
  "GET /tepui/v1/upgrade": { needs: ["get_endpoints"], response: json<UpgradeView>() },
  /** Finalize an upgrade. This cannot be undone. */
  "POST /tepui/v1/upgrade": {
    needs: ["change_members"],
    query: { force: "With `true`, older agents and services processes do not prevent it." },
    response: json<UpgradeView>(),
    statuses: { 409: "A process runs an older release, or a master does not respond." },
  },
} as const satisfies MasterRoutes;

const PROXY = { servedBy: "each", response: "*/*" } as const;

export const INTERNAL_ROUTES = {
  /** Get this master's disk pressure (between masters). `none`, `low` or `full`. A secured cluster requires the certificate of a master. */
  "GET /tepui/v1/disk-pressure": { servedBy: "each", isPublic: true, response: "text/plain" },
  /** Get the ids of this master's store keys (between masters). */
  "GET /tepui/v1/store-key-ids": {
    servedBy: "each",
    isPublic: true,
    response: json<{ readonly self: string; readonly keys: readonly string[] }>("StoreKeyIds"),
  },
  /** Get the leader's commit index, for reads from followers. */
  "GET /tepui/v1/committed": { isPublic: true, response: json<{ readonly index: number }>("CommitIndex") },
  /** Get usage on behalf of a client (between masters). Requires the certificate of a master, which is not a client credential. */
  "POST /tepui/v1/forwarded-usage": {
    servedBy: "each",
    isPublic: true,
    body: "application/json",
    response: json<Usage>(),
  },
  /** Upgrade to the agent protocol. */
  "ANY /tepui/v1/agent": {
    servedBy: "each",
    needs: ["register_agents"],
    statuses: { 101: "Success.", 426: "The request has no `Upgrade` header." },
  },
  /** Get a file whose download the web UI has started. `id` is valid once. The proxy returns it for `POST agents/ID/downloads?path=PATH`. */
  "GET /tepui/v1/downloads/{id+}": { ...PROXY, isPublic: true },
  /**
   * Proxy a request from the web UI. `target` is `leader/PATH`, `agents/ID/PATH` or `services/PATH`. Only an allowlist of paths
   * is proxied, and the upstream authorizes each request.
   */
  "GET /tepui/v1/pass/{target+}": PROXY,
  /** Proxy a request from the web UI. */
  "POST /tepui/v1/pass/{target+}": PROXY,
  /** Proxy a request from the web UI. */
  "PUT /tepui/v1/pass/{target+}": PROXY,
  /** Proxy a request from the web UI. */
  "DELETE /tepui/v1/pass/{target+}": PROXY,
} as const satisfies MasterRoutes;

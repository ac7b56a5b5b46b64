// GET /tepui/v1/accounting: the CPU, memory and GPU hours of allocations. Every master serves it from its own state,
// and gets only the used GPU hours through the leader.
import type { AclObject } from "../../access/actions.ts";
import { isMember } from "../../access/workloads.ts";
import type { Principal } from "../../contract/auth/permissions.ts";
import type { AccountingReport } from "../../contract/usage/accounting.ts";
import type { Clock } from "../../kernel/ports.ts";
import { formatTimestamp } from "../../kernel/timestamps.ts";
import type { Consumer } from "../../state/accounting/model.ts";
import type { ClusterState } from "../../state/model.ts";
import type { Gate } from "../auth/gate.ts";
import type { Handler } from "../endpoints/request.ts";
import { badRequest, jsonReply, type Reply, text } from "../http/reply.ts";
import { createTimeSlicer } from "../metrics/time-slicer.ts";
import { usageReply } from "../usage/endpoint.ts";
import { parseAccountingQuery } from "./query.ts";
import { type AccountingSource, type AccountingViewer, buildReport } from "./report.ts";
import { buildStandings } from "./standings.ts";

export const accountingReply: Handler<"GET /tepui/v1/accounting"> = (context, request, exchange) => {
  const { master, clock, gate } = context;
  const gpuUsage: AccountingSource["gpuUsage"] = async ({ from, to }, namespace = "") => {
    const query = new URLSearchParams({
      gpusSince: formatTimestamp(from),
      at: formatTimestamp(to),
      namespace,
    });
    const reply = await usageReply(context, { ...request, query }, exchange);
    return reply.status === 200 ? JSON.parse(String(reply.body)) : null;
  };
  return accountingReplyAt(
    master.state(),
    master.now(),
    request.query,
    viewerOf(gate, request.principal),
    clock,
    gpuUsage,
  );
};

/** @param clusterNow on the cluster clock */
export async function accountingReplyAt(
  state: ClusterState,
  clusterNow: number,
  query: URLSearchParams,
  viewer: AccountingViewer,
  clock: Clock,
  gpuUsage?: AccountingSource["gpuUsage"],
): Promise<Reply> {
  const { ledger, time, wall } = state;
  if (ledger === undefined) return text(501, NOT_RECORDED);
  const now = Math.max(time, clusterNow);
  const parsed = parseAccountingQuery(query, wall + (now - time));
  if (!parsed.ok) return badRequest(parsed.error);
  const [report, standings] = await Promise.all([
    buildReport({ ledger, time, wall, now, gpuUsage }, parsed.value, viewer, createTimeSlicer(clock)),
    buildStandings(state, now, parsed.value, viewer, createTimeSlicer(clock)),
  ]);
  return jsonReply({ ...report, standings } satisfies AccountingReport);
}

const NOT_RECORDED = "The cluster had not started to record usage at this point of its log";

function viewerOf(gate: Gate, principal: Principal | null): AccountingViewer {
  const canViewAll = gate.canViewAll(principal, "view_tasks");
  // The ledger lacks the Unix users that ACLs can name, so a consumer must be visible with any of them.
  const rules = gate.acls()?.rules.get("view_tasks") ?? [];
  const users = [
    {},
    ...rules
      .flatMap(({ objects }) => (objects.type === "SOME" ? objects.values : []))
      .map((user) => ({ user })),
  ];
  return {
    canViewNamespace: ({ namespace: role, isFormer }) =>
      !isMember(principal) ||
      (isFormer !== true && gate.canView(principal, { permission: "view_roles", object: { role } })),
    canViewConsumer: (namespace, consumer) =>
      canViewAll ||
      users.every((user) =>
        gate.canView(principal, {
          permission: "view_tasks",
          object: { ...user, namespace, ...pathOf(consumer) },
        }),
      ),
  };
}

function pathOf({ kind, name: path }: Consumer): Pick<AclObject, "workloads" | "path"> {
  if (kind === "service") return { workloads: "services", path };
  return kind === "job" ? { workloads: "jobs", path } : {};
}

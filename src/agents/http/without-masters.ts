// The requests that an agent serves on what it last heard, because they must work while no master is reachable.
import type { IncomingMessage } from "node:http";
import type { Principal } from "../../access/principal.ts";
import { isMember } from "../../access/workloads.ts";
import { TUNNEL_PATH } from "../../http/port-connection.ts";
import { asId } from "../../kernel/ids.ts";
import type { AgentState } from "../views/agent-state.ts";
import { containerSubject } from "./subjects.ts";

const DIAGNOSTICS = ["/metrics", "/metrics/snapshot", "/tepui/v1/agent/reachability"];

export function worksWithoutMasters(
  state: AgentState,
  path: string,
  { url = "/" }: IncomingMessage,
  principal: Principal,
): boolean {
  if (isMember(principal)) return false;
  if (path !== TUNNEL_PATH) return DIAGNOSTICS.includes(path) && principal.role === "admin";
  // A framework's tunnel to its own container carries the application's traffic.
  const id = new URL(url, "http://agent").searchParams.get("container") ?? "";
  const container = state.containers.get(asId(id));
  return container !== undefined && containerSubject(state, container).principal === principal.name;
}

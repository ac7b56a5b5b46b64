// Recognizes the requests at which faults can be aimed.
import { decode, requestFormat } from "../../api/http/formats.ts";
import { messageTypes } from "../../contract/message-types.ts";
import { asId } from "../../kernel/ids.ts";
import type { ClusterState } from "../../state/model.ts";
import type { Occurrence } from "../faults/moments.ts";
import { type RequestFrame, SCHEDULER_PATH } from "./http-frames.ts";

export function momentOf(
  [, method, path, headers, body]: RequestFrame,
  { offers, agents }: ClusterState,
): Pick<Occurrence, "moment" | "agent"> | undefined {
  if (method === "POST" && path.startsWith("/tepui/v1/stores/")) return { moment: "store write" };
  if (path !== SCHEDULER_PATH) return undefined;
  const call = decode(
    messageTypes.SchedulerCall,
    requestFormat(headers["content-type"] ?? "") ?? "json",
    body,
    null,
  );
  if (!call.ok) return undefined;
  const { accept, acknowledge, kill } = call.value;
  const nameOf = (id = "") => agents.get(asId(id))?.spec.hostname;
  if (acknowledge !== undefined)
    return { moment: "acknowledgement", agent: nameOf(acknowledge.agent_id.value) };
  if (kill !== undefined) return { moment: "kill", agent: nameOf(kill.agent_id?.value) };
  if (!accept?.operations?.some(({ type }) => type?.startsWith("LAUNCH"))) return undefined;
  return { moment: "launch", agent: nameOf(offers.get(asId(accept.offer_ids?.[0]?.value ?? ""))?.agentId) };
}

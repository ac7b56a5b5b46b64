// GET /tepui/v1/reachability, used by `tepui doctor`: whether this master can connect to the other masters and to the
// agents in the `agent` query parameters. All addresses come from the cluster's state, never from the request.
import { PROBED_AGENTS_MAX } from "../../../http/reachability.ts";
import { formatAddress } from "../../../kernel/address.ts";
import { type AgentId, asId } from "../../../kernel/ids.ts";
import { badRequest, typedJson } from "../../http/reply.ts";
import type { Handler } from "../request.ts";

export const reachabilityReply: Handler<"GET /tepui/v1/reachability"> = async (
  { master, prober },
  { query },
) => {
  const ids = query.getAll("agent");
  if (ids.length > PROBED_AGENTS_MAX) return badRequest(`Expecting at most ${PROBED_AGENTS_MAX} agents`);
  const { self, members } = master.status();
  const peers = members
    .filter(({ id }) => id !== self)
    .flatMap(({ raftAddress, apiAddress }) => [raftAddress, apiAddress])
    .filter((address) => address !== "");
  const agents = ids
    .flatMap((id) => master.state().agents.get(asId<AgentId>(id))?.spec ?? [])
    .map(({ ip, hostname, port }) => formatAddress({ host: ip ?? hostname, port }));
  return typedJson(await prober.probe([...peers, ...agents]));
};

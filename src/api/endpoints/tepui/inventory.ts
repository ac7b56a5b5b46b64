// /tepui/v1/inventory: a framework's tasks and persistent volumes. Tasks include their environment, so the client needs
// the same permission as for the framework's store.

import type { AgentInventory, Inventory } from "../../../contract/calls/inventory.ts";
import { pack } from "../../../contract/calls/packed-messages.ts";
import { taskInfoOf } from "../../../contract/codec/encoded.ts";
import { messageTypes } from "../../../contract/message-types.ts";
import { withoutSecrets } from "../../../contract/redact-secrets.ts";
import type { ExecutorInfo } from "../../../contract/types.ts";
import { type AgentId, asId, type OfferId } from "../../../kernel/ids.ts";
import { isTerminal } from "../../../kernel/task-states.ts";
import { agentTotal } from "../../../state/agent-resources.ts";
import type { Agent, ClusterState, Framework, Offer, Task } from "../../../state/model.ts";
import { networkAttributesOf } from "../../../state/network/offer-attributes.ts";
import { authorizeOwnFramework } from "../../auth/own-framework.ts";
import { type ApiContext, confirmReply } from "../../context.ts";
import { offerToWire } from "../../convert/offers.ts";
import { typedJson } from "../../http/reply.ts";
import type { Handler, PathRequest } from "../request.ts";

export const getInventory: Handler<"POST /tepui/v1/inventory"> = async (context, request) => {
  const body = request.parse();
  if (!body.ok) return authorizeOwnFramework(context.gate, request.principal, undefined) ?? body.error;
  const { frameworkId, name, agents, since } = body.value;
  const state = context.master.state();
  const framework =
    frameworkId === undefined
      ? findAbandoned(context, name, request.principal)
      : state.frameworks.get(frameworkId);
  const denial = authorizeOwnFramework(context.gate, request.principal, framework);
  if (denial !== null) return denial;
  const inventory: Inventory = {
    connections: Object.fromEntries([...state.agents].map(([id, { connection }]) => [id, connection.kind])),
    incomplete: [...state.agents.values()].flatMap(({ id, inventory }) =>
      inventory === undefined ? [] : id,
    ),
    ...(framework === undefined
      ? { frameworkId: null, liveTasks: [], agents: [] }
      : inventoryOf(state, framework, agents, since)),
  };
  return await confirmReply(context, typedJson(inventory), request.target);
};

function findAbandoned(
  { gate, master }: ApiContext,
  name: string | undefined,
  client: PathRequest["principal"],
): Framework | undefined {
  return [...master.state().frameworks.values()].find(
    (each) =>
      each.spec.name === name &&
      (each.spec.principal ?? "") === (client?.name ?? "") &&
      each.connection.kind === "disconnected" &&
      each.tasks.size > 0 &&
      authorizeOwnFramework(gate, client, each) === null,
  );
}

function inventoryOf(
  state: ClusterState,
  framework: Framework,
  agentIds: readonly string[],
  since: number,
): Omit<Inventory, "connections" | "incomplete"> {
  const agents = [...new Set(agentIds)]
    .flatMap((id) => state.agents.get(asId<AgentId>(id)) ?? [])
    .filter(({ connection }) => connection.kind !== "unreachable");
  const tasks = agents.length === 0 ? [] : [...framework.tasks.values()];
  const finished = Map.groupBy(
    tasks.filter((task) => task.state === "TASK_FINISHED" && task.launchedAt > since),
    ({ agentId }) => agentId,
  );
  return {
    frameworkId: framework.id,
    liveTasks: tasks.flatMap((task) => (isTerminal(task.state) ? [] : task.id)),
    agents: agents.map((agent) => ({
      offer: describeAgent(state, framework, agent),
      tasks: [...(agent.tasks.get(framework.id)?.keys() ?? [])]
        .flatMap((id) => framework.tasks.get(id) ?? [])
        .filter((task) => !isTerminal(task.state) && task.launchedAt > since)
        .map((task) => describeTask(framework, task)),
      finished: (finished.get(agent.id) ?? []).map((task) => describeTask(framework, task)),
    })),
  };
}

function describeAgent(
  { network }: ClusterState,
  { id: frameworkId, spec }: Framework,
  agent: Agent,
): string {
  const ids = { id: asId<OfferId>(agent.id), frameworkId, agentId: agent.id };
  const offer = offerToWire({ ...ids, role: "*", resources: agentTotal(agent) } as Offer, agent.spec, [], {
    format: "refined",
    multiRole: false,
    unavailability: null,
    networkAttributes: networkAttributesOf(network, agent.id),
  });
  const resources = (offer.resources ?? []).filter(
    ({ disk }) =>
      disk?.persistence !== undefined && (disk.persistence.principal ?? spec.principal) === spec.principal,
  );
  return pack(messageTypes.Offer, { ...offer, resources });
}

function describeTask({ executors }: Framework, task: Task): AgentInventory["tasks"][number] {
  const { role, launchedAt, executorId, agentId, wire } = task;
  const executor = executorId === null ? undefined : executors.get(agentId)?.get(executorId)?.wire;
  return {
    info: pack(messageTypes.TaskInfo, withoutSecrets(taskInfoOf(wire, role))),
    ...(executor && {
      executor: pack(messageTypes.ExecutorInfo, withoutSecrets(executor as unknown as ExecutorInfo)),
    }),
    role,
    launchedAt,
  };
}

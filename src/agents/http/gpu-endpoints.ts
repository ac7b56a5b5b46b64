// The routes that list, withdraw and return the agent's GPUs. Each responds with the list.
import type { IncomingMessage, ServerResponse } from "node:http";
import { GPU_PATHS } from "../../contract/devices/gpu-api.ts";
import { respondJson, sendText } from "../../http/responses.ts";
import type { GpuCall } from "../gpus/model.ts";
import type { AgentApi } from "./api.ts";

export const GPU_HANDLERS = {
  [GPU_PATHS.list]: ({ agent }: AgentApi, _request: IncomingMessage, response: ServerResponse) =>
    respondJson(response, agent.listGpus()),
  [GPU_PATHS.withdraw]: change("withdraw"),
  [GPU_PATHS.return]: change("return"),
};

function change(action: GpuCall["do"]) {
  return async ({ agent }: AgentApi, request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const { gpu = "", reason = "" } = Object.fromEntries(
      new URL(request.url ?? "/", "http://agent").searchParams,
    );
    const reply = await agent.changeGpu({ do: action, gpu, reason });
    if (reply.status === 200) respondJson(response, agent.listGpus());
    else sendText(response, reply);
  };
}

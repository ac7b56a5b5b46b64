// The resource provider calls. This agent supports no resource providers; Mesos uses them for CSI storage.

import type { AgentCallName } from "../../contract/calls/agent-calls.ts";
import type { AgentCall, AgentResponse, ResourceProviderInfo } from "../../contract/types.ts";
import { EMPTY_OK, type TextResponse } from "../../http/responses.ts";
import type { Handler } from "./call-endpoint.ts";

export const resourceProviderCalls = {
  GET_RESOURCE_PROVIDERS: () => ({ type: "GET_RESOURCE_PROVIDERS", get_resource_providers: {} }),
  ADD_RESOURCE_PROVIDER_CONFIG: (_api, { call }) => unknownType(call.add_resource_provider_config?.info),
  UPDATE_RESOURCE_PROVIDER_CONFIG: (_api, { call }) =>
    unknownType(call.update_resource_provider_config?.info),
  // As in Mesos, removing an unknown provider succeeds.
  REMOVE_RESOURCE_PROVIDER_CONFIG: () => EMPTY_OK,
  MARK_RESOURCE_PROVIDER_GONE: () => EMPTY_OK,
} as const satisfies { readonly [Type in AgentCallName]?: Handler<AgentCall, AgentResponse> };

function unknownType({ type = "", name = "" }: Partial<ResourceProviderInfo> = {}): TextResponse {
  const prefix = `Failed to validate resource provider config with type '${type}' and name '${name}'`;
  return { status: 400, text: `${prefix}: Unknown local resource provider type '${type}'` };
}

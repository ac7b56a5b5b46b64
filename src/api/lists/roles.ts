// Builds the responses to GET_ROLES and `/roles`.
import type { Chunks } from "../../contract/codec/composer.ts";
import { messageTypes } from "../../contract/message-types.ts";
import type { ReadView } from "../../state/checkpoint/read-view.ts";
import { rolesJson } from "../endpoints/legacy/roles.ts";
import { encode, type Format } from "../http/formats.ts";
import { roleView } from "../operator/role-view.ts";
import { collectRoles } from "../operator/roles.ts";
import type { Steps } from "./build-queue.ts";

/** @param form the format of the MasterResponse, or `legacy` for the JSON of `/roles` */
export function* buildRolesResponse(readView: ReadView, form: Format | "legacy"): Steps<Chunks> {
  const all = yield* collectRoles(readView);
  if (form === "legacy") return [Buffer.from(rolesJson(all))];
  const response = { type: "GET_ROLES", get_roles: { roles: all.map(roleView) } } as const;
  return [encode(messageTypes.MasterResponse, form, response)];
}

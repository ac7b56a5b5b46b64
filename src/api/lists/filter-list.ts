// Filters a list for a client that may not view everything. The shared response is decoded, filtered and encoded again.
// Few clients need this, and all others share the unfiltered response.
import type { Acls } from "../../access/acls.ts";
import type { AclObject } from "../../access/actions.ts";
import { isVisible } from "../../access/authorizer.ts";
import { filterResponse, type Viewer } from "../../access/response-filter.ts";
import { isMember } from "../../access/workloads.ts";
import type { Principal } from "../../contract/auth/permissions.ts";
import type { Chunks } from "../../contract/codec/composer.ts";
import type { MessageDescriptor } from "../../contract/codec/schema.ts";
import { messageTypes } from "../../contract/message-types.ts";
import type { ClusterState } from "../../state/model.ts";
import { findAnyFramework, frameworkAclObject } from "../../state/visibility/acl-objects.ts";
import { decode, encode, type Format } from "../http/formats.ts";
import { memberLookups } from "./member-lookups.ts";
import type { ListName, ListQuery } from "./queries.ts";

/** A principal and the ACLs, as plain data that can be sent to another thread. */
export interface ViewFilter {
  /** Null for an anonymous client. */
  readonly principal: Principal | null;
  readonly acls: Acls | null;
}

const MESSAGES: Readonly<Record<ListName, MessageDescriptor>> = {
  state: messageTypes.MasterResponseGetState,
  agents: messageTypes.MasterResponseGetAgents,
  frameworks: messageTypes.MasterResponseGetFrameworks,
  executors: messageTypes.MasterResponseGetExecutors,
  tasks: messageTypes.MasterResponseGetTasks,
};

export function createViewer({ principal, acls }: ViewFilter, state: ClusterState): Viewer {
  const canView: Viewer["canView"] = (permission, object) => isVisible(acls, principal, permission, object);
  return viewerOf(principal, canView, () => state);
}

/** @param state returns the current state, because a subscriber keeps its viewer */
export function viewerOf(
  principal: Principal | null,
  canView: Viewer["canView"],
  state: () => ClusterState,
): Viewer {
  return {
    canView,
    framework: (id) => findFrameworkAclObject(state(), id),
    member: isMember(principal) ? memberLookups(canView, state) : undefined,
  };
}

/** @throws Error if the response cannot be decoded */
export function filterList(
  filter: ViewFilter,
  state: ClusterState,
  query: ListQuery,
  unfiltered: Chunks,
): Chunks {
  const viewer = createViewer(filter, state);
  const bytes = Buffer.concat(unfiltered);
  if (query.kind === "message") return filterMessage(viewer, MESSAGES[query.name], query.format, bytes);
  if (query.kind === "roles" && query.form !== "legacy")
    return filterMessage(viewer, messageTypes.MasterResponse, query.form, bytes);
  return [Buffer.from(JSON.stringify(filterResponse(viewer, JSON.parse(bytes.toString("utf8")))))];
}

function filterMessage(viewer: Viewer, type: MessageDescriptor, format: Format, bytes: Uint8Array): Chunks {
  const message = decode(type, format, bytes);
  if (!message.ok) throw new Error(message.error);
  return [encode(type, format, filterResponse(viewer, message.value))];
}

export function findFrameworkAclObject(
  state: Pick<ClusterState, "frameworks" | "completedFrameworks">,
  id: string,
): AclObject | undefined {
  const framework = findAnyFramework(state, id);
  return framework === undefined ? undefined : frameworkAclObject(framework);
}

// Filters a list for a client that may not view everything. The shared response is decoded, filtered and encoded again.
// Few clients need this, and all others share the unfiltered response.
import type { Acls } from "../../access/acls.ts";
import type { Subject } from "../../access/actions.ts";
import { isVisible } from "../../access/verdicts.ts";
import { type Viewer, visibleTo } from "../../access/visible.ts";
import type { Pieces } from "../../contract/composed.ts";
import { messageTypes } from "../../contract/message-types.ts";
import type { Caller } from "../../contract/permissions.ts";
import type { MessageDescriptor } from "../../contract/schema.ts";
import { asId, type FrameworkId } from "../../kernel/ids.ts";
import type { ClusterState } from "../../state/model.ts";
import { decode, encode, type Format } from "../http/formats.ts";
import { frameworkSubject } from "../operator/needs.ts";
import type { ListName, ListQuestion } from "./questions.ts";

/** A principal and the ACLs, as plain data that can be sent to another thread. */
export interface Eyes {
  /** Null for an anonymous client. */
  readonly caller: Caller | null;
  readonly acls: Acls | null;
}

const MESSAGES: Readonly<Record<ListName, MessageDescriptor>> = {
  state: messageTypes.MasterResponseGetState,
  agents: messageTypes.MasterResponseGetAgents,
  frameworks: messageTypes.MasterResponseGetFrameworks,
  executors: messageTypes.MasterResponseGetExecutors,
  tasks: messageTypes.MasterResponseGetTasks,
};

export function viewerWith({ caller, acls }: Eyes, state: ClusterState): Viewer {
  return {
    sees: (permission, subject) => isVisible(acls, caller, permission, subject),
    framework: (id) => subjectOfFramework(state, id),
  };
}

/** @throws Error if the response cannot be decoded */
export function seenWith(eyes: Eyes, state: ClusterState, question: ListQuestion, whole: Pieces): Pieces {
  const viewer = viewerWith(eyes, state);
  const bytes = Buffer.concat(whole);
  if (question.kind === "message")
    return seenMessage(viewer, MESSAGES[question.name], question.format, bytes);
  if (question.kind === "roles" && question.form !== "legacy")
    return seenMessage(viewer, messageTypes.MasterResponse, question.form, bytes);
  return [Buffer.from(JSON.stringify(visibleTo(viewer, JSON.parse(bytes.toString("utf8")))))];
}

function seenMessage(viewer: Viewer, type: MessageDescriptor, format: Format, bytes: Uint8Array): Pieces {
  const message = decode(type, format, bytes);
  if (!message.ok) throw new Error(message.error);
  return [encode(type, format, visibleTo(viewer, message.value))];
}

export function subjectOfFramework(
  { frameworks, completedFrameworks }: Pick<ClusterState, "frameworks" | "completedFrameworks">,
  id: string,
): Subject | undefined {
  const frameworkId = asId<FrameworkId>(id);
  const framework = frameworks.get(frameworkId) ?? completedFrameworks.get(frameworkId);
  return framework === undefined ? undefined : frameworkSubject(framework);
}

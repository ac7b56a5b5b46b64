// Authentication and authorization of requests to the agent. Without access rules, every request is allowed.
import type { IncomingMessage } from "node:http";
import type { Acls } from "../../access/acls.ts";
import type { Subject } from "../../access/actions.ts";
import type { Caller } from "../../access/callers.ts";
import { type Admission, denialOf, type Need, type Shown } from "../../access/gate.ts";
import { isVisible, mayDoToAll } from "../../access/verdicts.ts";
import { visibleTo } from "../../access/visible.ts";
import { executorSubject, workloadsOf } from "../../access/workloads.ts";
import type { Refusal } from "../../contract/http-replies.ts";
import { shownBy } from "../../contract/shown-proof.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import type { AgentFacts } from "../views/facts.ts";

/** The authentication realms of a Mesos agent. */
export type AgentRealm = "readonly" | "readwrite" | "executor";

export interface AgentAccess {
  /** Whether each realm requires authentication. */
  readonly asks: Readonly<Record<AgentRealm, boolean>>;
  admit(shown: Shown, isAsked: boolean): Admission | Promise<Admission>;
  acls(): Acls | null;
}

/** An admitted client, with the authorization checks for its principal. */
export class Visitor {
  readonly caller: Caller | null;
  /** Whether executors must present their authentication tokens. */
  readonly asksExecutors: boolean;
  readonly #access: AgentAccess;

  constructor(access: AgentAccess, caller: Caller | null) {
    this.#access = access;
    this.caller = caller;
    this.asksExecutors = access.asks.executor;
  }

  /** Returns the rejection, or null if the client has all these permissions. */
  refusal(needs: readonly Need[]): Refusal | null {
    return denialOf(this.#access.acls(), this.caller, needs);
  }

  /**
   * Removes from a response the objects that the client may not view.
   * @param name the list's name, if the response is a list
   */
  seen<Answer>(
    facts: AgentFacts,
    permissions: readonly Need["permission"][],
    answer: Answer,
    name = "",
  ): Answer {
    const acls = this.#access.acls();
    if (permissions.every((permission) => mayDoToAll(acls, this.caller, permission))) return answer;
    const viewer = {
      sees: (permission: Need["permission"], subject: Subject) =>
        isVisible(acls, this.caller, permission, subject),
      framework: (id: string) => frameworkSubject(facts, id),
    };
    return visibleTo(viewer, answer, name) as Answer;
  }
}

const NOBODY_TO_ASK: Refusal = {
  status: 503,
  text: "Cannot authenticate the request: no master is reachable",
};

export async function enter(
  access: AgentAccess,
  request: IncomingMessage,
  realm: AgentRealm,
  isOpen: boolean,
): Promise<Result<Visitor, Refusal>> {
  const isAsked = access.asks[realm] && !isOpen;
  const admission = await Promise.resolve(access.admit(shownBy(request), isAsked)).catch(() => null);
  if (admission === null) return err(NOBODY_TO_ASK);
  if (admission.isAdmitted) return ok(new Visitor(access, admission.caller));
  return err({
    ...admission.denial,
    challenge: `Basic realm="mesos-agent-${realm}", Bearer realm="mesos-agent-${realm}"`,
  });
}

/** Returns the authorization subject of an active or completed framework on this agent. */
export function frameworkSubject({ frameworks, history }: AgentFacts, id: string): Subject | undefined {
  const info = frameworks.get(id) ?? history.frameworks().find((past) => past.info.id?.value === id)?.info;
  if (info === undefined) return undefined;
  const { user, principal } = info;
  return { user, ...(principal === undefined ? {} : { principal }), ...workloadsOf(info.name) };
}

/** Returns the authorization subject for a sandbox path, of either a framework's container or a standalone one. */
export function sandboxSubject(facts: AgentFacts, place: string): Subject {
  const [, frameworkId = "", executorId = "", containerId] =
    /\/frameworks\/([^/]+)(?:\/executors\/([^/]+)(?:\/runs\/([^/]+))?)?/.exec(place) ?? [];
  return {
    ...executorSubject(frameworkSubject(facts, frameworkId) ?? {}, executorId),
    ...(containerId === undefined ? {} : { id: containerId }),
  };
}

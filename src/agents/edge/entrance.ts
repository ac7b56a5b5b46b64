// What a request to the agent passes before its handler: who makes it, and what of the agent's that caller may touch. Without
// access rules everybody may do everything.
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

/** As Mesos parts the agent's requests. */
export type AgentRealm = "readonly" | "readwrite" | "executor";

export interface AgentAccess {
  /** Whether whoever comes has to say who it is. */
  readonly asks: Readonly<Record<AgentRealm, boolean>>;
  admit(shown: Shown, isAsked: boolean): Admission | Promise<Admission>;
  acls(): Acls | null;
}

/** Somebody at the door, with what the rules say of them. */
export class Visitor {
  readonly caller: Caller | null;
  /** Whether executors have to show the tokens that they got. */
  readonly asksExecutors: boolean;
  readonly #access: AgentAccess;

  constructor(access: AgentAccess, caller: Caller | null) {
    this.#access = access;
    this.caller = caller;
    this.asksExecutors = access.asks.executor;
  }

  /** Why not; null if it may do all of this. */
  refusal(needs: readonly Need[]): Refusal | null {
    return denialOf(this.#access.acls(), this.caller, needs);
  }

  /** The answer without what it may not see. @param name of the list, if it is one */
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

const NOBODY_TO_ASK: Refusal = { status: 503, text: "No master can be asked at the moment who you are" };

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

/** Whose a framework on this agent is, also one that has ended. */
export function frameworkSubject({ frameworks, history }: AgentFacts, id: string): Subject | undefined {
  const info = frameworks.get(id) ?? history.frameworks().find((past) => past.info.id?.value === id)?.info;
  if (info === undefined) return undefined;
  const { user, principal } = info;
  return { user, ...(principal === undefined ? {} : { principal }), ...workloadsOf(info.name) };
}

/** Whose the files below a place are: of a framework's container, or of one that an operator has launched. */
export function sandboxSubject(facts: AgentFacts, place: string): Subject {
  const [, frameworkId = "", executorId = "", containerId] =
    /\/frameworks\/([^/]+)(?:\/executors\/([^/]+)(?:\/runs\/([^/]+))?)?/.exec(place) ?? [];
  return {
    ...executorSubject(frameworkSubject(facts, frameworkId) ?? {}, executorId),
    ...(containerId === undefined ? {} : { id: containerId }),
  };
}

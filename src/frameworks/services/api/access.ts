// Authenticates and authorizes API requests by delegating to the masters. If the cluster has no authentication, every
// request is allowed.
import type { IncomingMessage } from "node:http";
import type { ServiceRule } from "../../../contract/service-rules.ts";
import { shownBy } from "../../../contract/shown-proof.ts";
import type { OutsideClock } from "../../sdk/outside.ts";
import { type Refusal, refusal } from "../definitions/refusal.ts";
import { VERDICT_MS_MAX, VERDICTS_MAX } from "./limits.ts";
import { message, type Reply } from "./reply.ts";
import { type Grant, Rights } from "./rights.ts";
import type { Permission } from "./routes.ts";

/** The client's credential: its Authorization header, or else its TLS client certificate. */
export interface Shown {
  readonly authorization?: string;
  readonly certificate?: { readonly name: string; readonly role: string; readonly id: string };
}

/** Asks the masters whether the client may perform an action. */
export type AskMasters = (shown: Shown, words: readonly string[]) => Promise<MastersVerdict>;

interface MastersVerdict {
  readonly status: number;
  /** The principal; absent on a cluster without authentication. */
  readonly name?: string;
  readonly isAllowed: boolean;
  readonly reason: string;
  /** Per-path rules, for `view_services` and `change_services`. Older masters do not send them. */
  readonly services?: readonly ServiceRule[];
}

/**
 * The Mesos ACL actions that each permission requires. Changing a service both launches tasks and kills the framework's
 * tasks.
 */
const QUESTIONS: Readonly<Record<Permission, readonly (readonly string[])[]>> = {
  see: [["view_frameworks", "marathon"]],
  change: [["run_tasks"], ["teardown_frameworks", "marathon"]],
};
/** Actions with per-path rules, which take precedence over the actions above. */
const ACTIONS: Readonly<Record<Permission, string>> = { see: "view_services", change: "change_services" };

interface Verdict extends Grant {
  readonly principal: string | null;
  /** The error response for routes that are not authorized by path. Null if the request is allowed. */
  readonly refusal: Reply | null;
}

export type Admission =
  | { readonly kind: "refused"; readonly reply: Reply }
  | { readonly kind: "admitted"; readonly rights: Rights };

/** Used when a read request is allowed without consulting the `change_services` rules. */
const NO_CHANGES: Grant = { rules: [], denial: "the request is read-only" };

export class Gate {
  readonly #askMasters: AskMasters;
  readonly #clock: OutsideClock;
  readonly #cache = new Map<string, { readonly verdict: MastersVerdict; readonly until: number }>();

  constructor(ask: AskMasters, clock: OutsideClock) {
    this.#askMasters = ask;
    this.#clock = clock;
  }

  /**
   * @param isByPath the route addresses individual services, jobs or secrets, so access to any path admits the request
   */
  async admit(request: IncomingMessage, permission: Permission, isByPath: boolean): Promise<Admission> {
    const shown = shownIn(request);
    const own = await this.#verdict(shown, permission);
    const { refusal: reply, principal } = own;
    if (reply !== null && (!isByPath || reply.status !== 403)) return { kind: "refused", reply };
    const needsOther = isByPath && (permission === "change" || reply !== null);
    const other = needsOther
      ? await this.#verdict(shown, permission === "see" ? "change" : "see")
      : undefined;
    const failure = other?.refusal ?? null;
    if (failure !== null && failure.status !== 403) return { kind: "refused", reply: failure };
    const [view, change] = permission === "see" ? [own, other ?? NO_CHANGES] : [other ?? own, own];
    const allowsSome = [...own.rules, ...change.rules].some(({ isAllowed }) => isAllowed);
    if (reply !== null && !allowsSome) return { kind: "refused", reply };
    const runAs = (user: string) => this.#refusalToRunAs(shown, user);
    return { kind: "admitted", rights: new Rights({ principal, view, change, runAs }) };
  }

  async #verdict(shown: Shown, permission: Permission): Promise<Verdict> {
    const failed = (reply: Reply): Verdict => ({ principal: null, refusal: reply, denial: "", rules: [] });
    let principal: string | null = null;
    let denied: Pick<Verdict, "refusal" | "denial"> = { refusal: null, denial: null };
    for (const words of QUESTIONS[permission]) {
      const { status, name = null, isAllowed, reason } = await this.#ask(shown, words);
      if (status === 401)
        return failed({ ...message(401, reason), headers: { "WWW-Authenticate": 'Basic realm="tepui"' } });
      if (status !== 200) return failed(unclear(reason));
      principal = name;
      if (isAllowed) continue;
      denied = { refusal: message(403, `Permission denied (${words.join(" ")}): ${reason}`), denial: reason };
      break;
    }
    const { status, reason, services: rules = [] } = await this.#ask(shown, [ACTIONS[permission]]);
    // An older master has no per-path rules and responds with 400.
    return status === 200 || status === 400 ? { principal, rules, ...denied } : failed(unclear(reason));
  }

  async #refusalToRunAs(shown: Shown, user: string): Promise<Refusal | undefined> {
    const { status, isAllowed, reason } = await this.#ask(shown, ["run_tasks", user]);
    if (status !== 200)
      return refusal(503, `Cannot check the run_tasks permission with the masters: ${reason}`);
    const hint = user === "root" ? '. A definition without "user" runs as root' : "";
    return isAllowed ? undefined : refusal(403, `Permission denied (run_tasks ${user}): ${reason}${hint}`);
  }

  async #ask(shown: Shown, words: readonly string[]): Promise<MastersVerdict> {
    const key = JSON.stringify([shown, words]);
    const now = this.#clock.monotonicMs();
    const known = this.#cache.get(key);
    if (known !== undefined && known.until > now) return known.verdict;
    const verdict = await this.#askMasters(shown, words);
    if (![200, 400, 401].includes(verdict.status)) return verdict;
    if (this.#cache.size >= VERDICTS_MAX) this.#cache.clear();
    this.#cache.set(key, { verdict, until: now + VERDICT_MS_MAX });
    return verdict;
  }
}

function unclear(reason: string): Reply {
  return message(503, `Cannot authorize the request with the masters: ${reason}`);
}

function shownIn(request: IncomingMessage): Shown {
  const { authorization } = request.headers;
  if (authorization !== undefined) return { authorization };
  const proof = shownBy(request);
  if (typeof proof === "string" || proof.kind !== "certificate") return {};
  return { certificate: { name: proof.name, role: proof.role, id: proof.id } };
}

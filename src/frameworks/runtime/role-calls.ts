// UPDATE_FRAMEWORK, SUPPRESS and REVIVE are sent one at a time. A busy master responds more slowly than a core asks for
// them, so the calls that wait are merged. Otherwise their queue, and with it the delay of every start, would keep growing.
import type { OfferSample } from "../sdk/pure.ts";
import type { SchedulerAction } from "./core.ts";

type RoleAction = Extract<SchedulerAction, { readonly roles: unknown }>;

/** The calls of one subscription. */
export class RoleCalls {
  readonly #send: (action: RoleAction) => Promise<void>;
  #update: Extract<RoleAction, { kind: "roles" }> | undefined;
  /** The latest call for each role. Null stands for all roles. */
  readonly #wanted = new Map<string | null, "suppress" | "revive">();
  /** Of the roles whose latest call has one. */
  readonly #samples = new Map<string, OfferSample>();
  #isSending = false;

  /** @param send keeps the order of the calls, and never rejects */
  constructor(send: (action: RoleAction) => Promise<void>) {
    this.#send = send;
  }

  add(action: RoleAction): void {
    if (action.kind === "roles") {
      this.#update = { ...this.#update, ...action };
      // The master drops a call that names a role which the framework has left.
      const kept = new Set([null, ...action.roles]);
      for (const role of this.#wanted.keys()) if (!kept.has(role)) this.#wanted.delete(role);
    } else if (action.roles.length === 0) {
      this.#wanted.clear();
      this.#wanted.set(null, action.kind);
    } else
      for (const role of action.roles) {
        this.#wanted.set(role, action.kind);
        this.#samples.delete(role);
      }
    if (action.kind === "revive") for (const each of action.samples ?? []) this.#samples.set(each.role, each);
    if (!this.#isSending) void this.#sendAll();
  }

  /** Removes and returns the calls that wait. */
  take(): readonly RoleAction[] {
    const calls: RoleAction[] = this.#update === undefined ? [] : [this.#update];
    const forAll = this.#wanted.get(null);
    if (forAll !== undefined) calls.push({ kind: forAll, roles: [] });
    for (const kind of ["suppress", "revive"] as const) {
      const roles = [...this.#wanted].flatMap(([role, wanted]) => (wanted === kind ? (role ?? []) : []));
      const samples = roles.flatMap((role) => this.#samples.get(role) ?? []);
      if (roles.length > 0) calls.push({ kind, roles, ...(samples.length > 0 && { samples }) });
    }
    this.#update = undefined;
    this.#wanted.clear();
    this.#samples.clear();
    return calls;
  }

  async #sendAll(): Promise<void> {
    this.#isSending = true;
    for (let calls = this.take(); calls.length > 0; calls = this.take())
      await Promise.all(calls.map((call) => this.#send(call)));
    this.#isSending = false;
  }
}

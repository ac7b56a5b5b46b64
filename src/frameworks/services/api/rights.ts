// The per-path permissions of one request's client for services, jobs and secrets. Each denial names the rule that
// caused it.
import { pathOfSecret, ruleFor, type ServiceRule, viewRuleFor } from "../../../contract/service-rules.ts";
import { absolutePath } from "../definitions/paths.ts";
import { type Refusal, refusal } from "../definitions/refusal.ts";
import type { LaunchNeeds } from "./launch-needs.ts";

/** The masters' verdict on one permission. */
export interface Grant {
  readonly rules: readonly ServiceRule[];
  /** Why paths that no rule covers are denied; null if they are allowed. */
  readonly denial: string | null;
}

export interface RightsOptions {
  /** Null on a cluster without authentication. */
  readonly principal: string | null;
  readonly view: Grant;
  readonly change: Grant;
  /** Checks `run_tasks` with the masters. Resolves to undefined if it is allowed. */
  readonly runAs: (user: string) => Promise<Refusal | undefined>;
}

export class Rights {
  readonly principal: string | null;
  readonly #options: RightsOptions;
  readonly #users = new Map<string, Refusal | undefined>();

  constructor(options: RightsOptions) {
    this.principal = options.principal;
    this.#options = options;
  }

  get seesAll(): boolean {
    const { denial, rules } = this.#options.view;
    return denial === null && rules.every(({ isAllowed }) => isAllowed);
  }

  readonly maySee = (path: string): boolean => this.#viewDenial(path) === null;

  readonly mayChange = (path: string): boolean => this.#changeDenial(path) === null;

  refusalToSee(path: string): Refusal | undefined {
    return forbidden(`view_services ${path}`, this.#viewDenial(path));
  }

  refusalToChange(path: string): Refusal | undefined {
    return forbidden(`change_services ${path}`, this.#changeDenial(path));
  }

  /** A source that contains `..` must be allowed both as written and normalized, since either may be looked up. */
  refusalOfSecret(source: string): Refusal | undefined {
    const path = pathOfSecret(source);
    const denial = this.#changeDenial(path) ?? this.#changeDenial(absolutePath(path));
    return forbidden(`secret ${source} needs change_services ${path}`, denial);
  }

  /** False if `checkLaunch` cannot decide until `loadUserVerdicts` has resolved. */
  knows({ users }: LaunchNeeds): boolean {
    return users.every((user) => this.#users.has(user));
  }

  async askAbout({ users }: LaunchNeeds): Promise<void> {
    for (const user of users)
      if (!this.#users.has(user)) this.#users.set(user, await this.#options.runAs(user));
  }

  refusalToLaunch({ users, secrets }: LaunchNeeds): Refusal | undefined {
    const unasked = refusal(503, "The definition changed while it was being authorized; try again");
    return [
      ...users.map((user) => (this.#users.has(user) ? this.#users.get(user) : unasked)),
      ...secrets.map((source) => this.refusalOfSecret(source)),
    ].find((each) => each !== undefined);
  }

  #viewDenial(path: string): string | null {
    const { view, change } = this.#options;
    return denialBy(viewRuleFor({ view: view.rules, change: change.rules }, path), view);
  }

  #changeDenial(path: string): string | null {
    const { change } = this.#options;
    return denialBy(ruleFor(change.rules, path), change);
  }
}

function denialBy(rule: ServiceRule | undefined, { denial }: Grant): string | null {
  if (rule !== undefined) return rule.isAllowed ? null : (rule.reason ?? "an ACL rule denies it");
  return denial === null ? null : `no ACL rule allows this path, and ${denial}`;
}

function forbidden(what: string, denial: string | null): Refusal | undefined {
  return denial === null ? undefined : refusal(403, `Permission denied (${what}): ${denial}`);
}

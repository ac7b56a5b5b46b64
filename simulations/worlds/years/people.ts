// Members, tokens and the namespaces of projects come and go. Nobody revokes a token that expires.
import { asId } from "../../../src/kernel/ids.ts";
import { between } from "../../../src/kernel/random.ts";
import { DAY_MS, MONTH_DAYS, WEEK_DAYS } from "./calendar.ts";
import { database, nightlyJob, webService } from "./definitions.ts";
import { STEADY_MACHINE } from "./machines.ts";
import type { Site } from "./site.ts";

const MEMBERS_MAX = 3;

export class People {
  readonly #site: Site;
  readonly #members: string[] = [];
  readonly #ended = new Set<string>();
  #project: { readonly name: string; readonly lastDay: number } | undefined;
  #tokens = 0;

  constructor(site: Site) {
    this.#site = site;
  }

  async work(): Promise<void> {
    const { day, random } = this.#site;
    if (day % WEEK_DAYS === 0) await this.#replaceMember(`person-${day}`);
    await this.#createToken(this.#members[0] ?? "", DAY_MS / 2);
    await this.#deleteNamespaces();
    if (this.#project !== undefined && this.#project.lastDay > day) return;
    if (this.#project !== undefined) await this.#endProject(this.#project.name);
    this.#project = { name: `project-${day}`, lastDay: day + between(random, 10, MONTH_DAYS) };
    await this.#startProject(this.#project.name);
  }

  async #replaceMember(name: string): Promise<void> {
    const member = { kind: "principal", name, role: "developer" } as const;
    await this.#site.submit({ kind: "set-namespace-member", name: "shop", member, confines: true });
    await this.#createToken(`shop:ci-${name}`, MONTH_DAYS * DAY_MS, "shop");
    this.#members.unshift(name);
    for (const former of this.#members.splice(MEMBERS_MAX)) {
      const leaving = { kind: "principal", name: former } as const;
      await this.#site.submit({ kind: "remove-namespace-member", name: "shop", member: leaving });
      this.#site.count("a member leaves");
    }
  }

  #createToken(principal: string, lifeMs: number | null, tokenNamespace?: string): Promise<void> {
    const id = `${++this.#tokens}`.padStart(8, "0");
    const token = { id, principal, role: "member", hash: id.repeat(8) };
    const bound =
      tokenNamespace &&
      ({ token: { ...token, claims: { tokenNamespace } }, memberRole: "developer" } as const);
    return this.#site.submit({ kind: "create-token", token, lifeMs, ...bound });
  }

  async #startProject(name: string): Promise<void> {
    const site = this.#site;
    await site.createNamespace(name, { guarantees: { cpus: 1 } });
    await site.submit({ kind: "update-weights", weights: [{ role: asId(name), weightMillis: 2_000 }] });
    await this.#createToken(`${name}:ci`, null, name);
    await site.send("PUT", `/v2/apps/${name}/web`, webService(`/${name}/web`, name));
    await site.send(
      "PUT",
      `/v2/apps/${name}/db`,
      database(STEADY_MACHINE, { name: "data", containerPath: "/data" }),
    );
    await site.send("POST", "/v1/jobs", { ...nightlyJob(`${name}.import`), schedules: [] });
    await site.send("POST", `/v1/jobs/${name}.import/runs`, {});
  }

  async #endProject(project: string): Promise<void> {
    const site = this.#site;
    for (const service of ["web", "db"]) await site.send("DELETE", `/v2/apps/${project}/${service}`);
    await site.send("DELETE", `/v1/jobs/${project}.import`);
    await site.finishWork();
    await site.world.operator.pause();
    for (const { owner, name, hostname } of [...site.world.state().namedVolumes.values()])
      if (hostname === STEADY_MACHINE) await site.submit({ kind: "remove-volume", owner, name });
    this.#ended.add(project);
  }

  /** A task on an unreachable agent may still run, so its namespace has to wait. */
  async #deleteNamespaces(): Promise<void> {
    const frameworks = [...this.#site.world.state().frameworks.values()];
    const unreachable = frameworks.flatMap(({ unreachableTasks }) => [...unreachableTasks.values()]);
    for (const name of this.#ended) {
      if (unreachable.some(({ role }) => role === name)) continue;
      await this.#site.submit({ kind: "delete-namespace", name });
      this.#ended.delete(name);
      this.#site.count("a namespace is deleted");
    }
  }
}

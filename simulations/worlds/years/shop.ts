// A team that deploys every day, and has a preview service for each of its branches.
import { between, chance, randomUuid } from "../../../src/kernel/random.ts";
import { database, nightlyJob, webService } from "./definitions.ts";
import { STORAGE_MACHINE } from "./machines.ts";
import type { Site } from "./site.ts";

/** Both are small to save CPU time. Their ratio is that of the default limit to a configuration of 800 KB. */
const STORE_MB = 1;
const CONFIG_UUIDS = 700;

export const DATABASES = {
  "/shop/named": { name: "data", containerPath: "/data" },
  "/shop/persistent": { containerPath: "data", persistent: { size: 10 } },
};

export class Shop {
  readonly #site: Site;
  /** The day on which each is deleted. */
  readonly #previews = new Map<string, number>();

  constructor(site: Site) {
    this.#site = site;
  }

  async start(): Promise<void> {
    await this.#site.createNamespace("shop", { policy: { max: { store: STORE_MB } } });
    await this.#site.send("POST", "/v1/jobs", nightlyJob("shop.report"));
    for (const [path, volume] of Object.entries(DATABASES))
      await this.#site.send("PUT", `/v2/apps${path}`, database(STORAGE_MACHINE, volume));
  }

  async work(): Promise<void> {
    await this.#release(this.#site.day % 2 === 0 ? "/shop/web" : "/shop/api");
    await this.#updatePreviews();
  }

  async #release(path: string): Promise<void> {
    const site = this.#site;
    const before = site.world.builtIns.active?.services?.state().desired.specs.get(path)?.definition.version;
    await this.#deploy(path);
    site.count("a deployment");
    if (before === undefined || !chance(site.random, 0.1)) return;
    await site.finishWork();
    await site.send("PUT", `/v2/apps${path}`, { version: before });
    site.count("a rollback");
  }

  async #updatePreviews(): Promise<void> {
    const { day, random } = this.#site;
    for (const [path, lastDay] of this.#previews) {
      if (lastDay > day) continue;
      await this.#site.send("DELETE", `/v2/apps${path}`);
      this.#previews.delete(path);
      this.#site.count("a preview service is deleted");
    }
    if (day % 2 === 1) return;
    const path = `/shop/preview-${day}`;
    await this.#deploy(path);
    this.#previews.set(path, day + between(random, 1, 3));
  }

  /** The configuration is random, because the store compresses it. */
  async #deploy(path: string): Promise<void> {
    const config = Array.from({ length: CONFIG_UUIDS }, () => randomUuid(this.#site.random)).join();
    await this.#site.send("PUT", `/v2/apps${path}`, webService(path, config));
  }
}

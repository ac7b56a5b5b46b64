// Applies the objects of a cluster's add-ons, and removes those of the others. It touches only objects with its label.
import { errorMessage } from "../../../kernel/errors.ts";
import type { Clock, Logger, Timer } from "../../../kernel/ports.ts";
import { type ClientCredentials, type KubernetesClient, pathOf } from "../client/client.ts";
import { Informer } from "../client/informer.ts";
import { Reconciler } from "../client/reconciler.ts";
import type { KubernetesObject, Manifest } from "../client/types.ts";
import { ADD_ONS, type AddOnName, type ClusterSpec } from "../model.ts";
import { ADD_ONS_RESYNC_MS } from "./limits.ts";
import { METRICS_API_SERVICE, metricsServer } from "./metrics-server.ts";
import { traefik } from "./traefik.ts";
import { warningPolicies } from "./warnings.ts";

const LABEL = "tepui.io/add-on";
const WARNINGS = "warnings";
const MANIFESTS: Record<AddOnName, (image: string, tls: ClientCredentials) => readonly Manifest[]> = {
  "metrics-server": metricsServer,
  traefik,
};

export interface AddOnsOptions {
  readonly client: KubernetesClient;
  readonly clock: Clock;
  readonly logger: Logger;
  /** No pod may precede the admission policies. */
  readonly bootstrapped: Promise<void>;
  /** The server certificate of metrics-server. */
  readonly metricsTls: ClientCredentials;
  spec(): Pick<ClusterSpec, "name" | "addOns">;
}

export class AddOns {
  readonly #options: AddOnsOptions;
  /** Its keys are the add-ons' names and `WARNINGS`. */
  readonly #reconciler: Reconciler;
  readonly #ingressClasses: Informer<KubernetesObject>;
  readonly #metricsApi: Informer<KubernetesObject>;
  readonly #unsynced = new Set(["classes", "metrics"]);
  readonly #problems = new Map<AddOnName, string>();
  /** The add-ons that are known to have no objects. */
  readonly #absent = new Set<AddOnName>();
  #state: "waiting" | "running" | "stopped" = "waiting";
  #timer: Timer | undefined;

  constructor(options: AddOnsOptions) {
    const { client, logger } = options;
    this.#options = options;
    this.#reconciler = new Reconciler(
      (key) => (key === WARNINGS ? this.#applyWarnings() : this.#reconcile(key as AddOnName)),
      (name, error) => logger.warn("kubernetes.add-on-not-updated", { name, error: errorMessage(error) }),
    );
    const follow = (name: string, collection: string) => {
      const changed = () => this.#reconciler.add(WARNINGS);
      const synced = () => void (this.#unsynced.delete(name) && changed());
      return new Informer(client, collection, { changed, deleted: changed, synced });
    };
    this.#ingressClasses = follow("classes", "/apis/networking.k8s.io/v1/ingressclasses");
    const apiServices = "/apis/apiregistration.k8s.io/v1/apiservices";
    this.#metricsApi = follow(
      "metrics",
      `${apiServices}?fieldSelector=metadata.name%3D${METRICS_API_SERVICE}`,
    );
    void options.bootstrapped.then(() => {
      if (this.#state === "waiting") this.#state = "running";
      this.update();
    });
  }

  /** Why an add-on is not as the spec requires. */
  get problem(): string | null {
    return this.#problems.values().next().value ?? null;
  }

  /** Call it when the spec has changed. */
  update(): void {
    if (this.#state !== "running") return;
    for (const key of [WARNINGS, ...ADD_ONS]) this.#reconciler.add(key);
    this.#timer?.cancel();
    this.#timer = this.#options.clock.after(ADD_ONS_RESYNC_MS, () => this.update());
  }

  stop(): void {
    this.#state = "stopped";
    this.#timer?.cancel();
    for (const part of [this.#ingressClasses, this.#metricsApi, this.#reconciler]) part.stop();
  }

  async #reconcile(name: AddOnName): Promise<void> {
    const image = this.#options.spec().addOns?.[name]?.image;
    const manifests = MANIFESTS[name](image ?? "", this.#options.metricsTls);
    try {
      await (image === undefined ? this.#remove(name, manifests) : this.#apply(name, manifests));
      this.#problems.delete(name);
    } catch (error) {
      // Most add-ons that are not in the spec have never had objects.
      if (image === undefined) this.#problems.delete(name);
      else this.#problems.set(name, `cannot apply the add-on ${name}: ${errorMessage(error)}`);
      throw error;
    }
  }

  async #apply(name: AddOnName, manifests: readonly Manifest[]): Promise<void> {
    const { client } = this.#options;
    this.#absent.delete(name);
    for (const manifest of manifests) {
      const existing = await client.get<KubernetesObject>(pathOf(manifest));
      if (existing !== undefined && existing.metadata.labels?.[LABEL] !== name)
        throw new Error(
          `the ${manifest.kind} ${manifest.metadata.name} belongs to another installation; delete that first`,
        );
    }
    for (const { metadata, ...rest } of manifests)
      await client.apply({
        ...rest,
        metadata: { ...metadata, labels: { ...metadata.labels, [LABEL]: name } },
      } as Manifest);
  }

  async #remove(name: AddOnName, manifests: readonly Manifest[]): Promise<void> {
    const { client } = this.#options;
    if (this.#absent.has(name)) return;
    for (const path of manifests.map(pathOf).toReversed()) {
      const metadata = (await client.get<KubernetesObject>(path))?.metadata;
      if (metadata?.labels?.[LABEL] === name)
        await client.delete(path, { preconditions: { uid: metadata.uid } });
    }
    this.#absent.add(name);
  }

  async #applyWarnings(): Promise<void> {
    const { client, spec } = this.#options;
    if (this.#unsynced.size > 0) return;
    const { name, addOns = {} } = spec();
    const classes = [...this.#ingressClasses.items.values()].map(({ metadata }) => metadata.name);
    // An add-on counts before its objects exist.
    const installed = {
      ingressClasses: [...new Set("traefik" in addOns ? [...classes, "traefik"] : classes)],
      hasMetricsApi: "metrics-server" in addOns || this.#metricsApi.items.size > 0,
    };
    for (const manifest of warningPolicies(name, installed)) await client.apply(manifest);
  }
}

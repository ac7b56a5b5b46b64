// Gives each Kubernetes Service that has a selector a virtual address, such as `web.default.dev.platform.svc.mesos`, whose
// backends are the Service's ready pods.
import { SERVICE_SUBDOMAIN } from "../../../contract/cluster-network.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import type { Logger } from "../../../kernel/ports.ts";
import { FrameworkError, type Networks } from "../../sdk/index.ts";
import type { KubernetesClient } from "../client/client.ts";
import { Informer } from "../client/informer.ts";
import { Reconciler } from "../client/reconciler.ts";
import type { ClusterSpec } from "../model.ts";
import { backendsOf, type EndpointSlice, type Service, serviceGroupOf } from "./endpoints.ts";

const SERVICE_NAME_LABEL = "kubernetes.io/service-name";
/** The queue's key for reading the addresses that an earlier leader has declared. No Service has it. */
const LIST_KEY = "";

type Addresses = Pick<Networks, "addresses" | "declareBackends" | "release">;

export interface ServiceNamesOptions {
  readonly spec: Pick<ClusterSpec, "name" | "role">;
  readonly client: KubernetesClient;
  readonly networks: Addresses;
  readonly logger: Logger;
}

export class ServiceNames {
  readonly #options: ServiceNamesOptions;
  readonly #group: string;
  /** By the virtual address's name. */
  readonly #services = new Map<string, Service>();
  /** By the virtual address's name, then by UID. */
  readonly #slices = new Map<string, Map<string, EndpointSlice>>();
  /** The JSON of the ports that were declared last. */
  readonly #declared = new Map<string, string>();
  readonly #informers: readonly { stop(): void }[];
  readonly #reconciler: Reconciler;
  /** Until both lists have arrived, a Service would lose its backends. */
  readonly #unsynced = new Set(["services", "slices"]);

  constructor(options: ServiceNamesOptions) {
    const { spec, client, logger } = options;
    this.#options = options;
    this.#group = serviceGroupOf(spec);
    this.#reconciler = new Reconciler(
      (name) => (name === LIST_KEY ? this.#reconcileAll() : this.#reconcile(name)),
      (name, error) => logger.warn("kubernetes.service-not-exported", { name, error: errorMessage(error) }),
    );
    this.#informers = [
      new Informer<Service>(client, "/api/v1/services", {
        changed: (service) => this.#setService(service, service.spec.selector !== undefined),
        deleted: (service) => this.#setService(service, false),
        synced: () => this.#synced("services"),
      }),
      new Informer<EndpointSlice>(client, "/apis/discovery.k8s.io/v1/endpointslices", {
        changed: (slice) => this.#setSlice(slice, true),
        deleted: (slice) => this.#setSlice(slice, false),
        synced: () => this.#synced("slices"),
      }),
    ];
  }

  stop(): void {
    for (const informer of this.#informers) informer.stop();
    this.#reconciler.stop();
  }

  #setService(service: Service, isExported: boolean): void {
    const name = `${service.metadata.name}.${service.metadata.namespace}.${this.#group}`;
    if (isExported) this.#services.set(name, service);
    else this.#services.delete(name);
    this.#changed(name);
  }

  #setSlice(slice: EndpointSlice, exists: boolean): void {
    const { labels, namespace, uid } = slice.metadata;
    const name = `${labels?.[SERVICE_NAME_LABEL]}.${namespace}.${this.#group}`;
    const slices = this.#slices.get(name) ?? new Map<string, EndpointSlice>();
    if (exists) slices.set(uid, slice);
    else slices.delete(uid);
    if (slices.size > 0) this.#slices.set(name, slices);
    else this.#slices.delete(name);
    this.#changed(name);
  }

  #changed(name: string): void {
    if (this.#unsynced.size === 0) this.#reconciler.add(name);
  }

  #synced(collection: string): void {
    if (this.#unsynced.delete(collection)) this.#changed(LIST_KEY);
  }

  async #reconcileAll(): Promise<void> {
    const { networks, spec } = this.#options;
    for (const name of await declaredNames(networks, spec)) this.#declared.set(name, "");
    for (const name of [...this.#declared.keys(), ...this.#services.keys()]) this.#reconciler.add(name);
  }

  async #reconcile(name: string): Promise<void> {
    const { networks } = this.#options;
    const service = this.#services.get(name);
    if (service === undefined) {
      if (this.#declared.has(name)) await release(networks, name);
      this.#declared.delete(name);
      return;
    }
    const ports = backendsOf(service, [...(this.#slices.get(name)?.values() ?? [])]);
    if (this.#declared.get(name) === JSON.stringify(ports)) return;
    // A request that fails may still have taken effect.
    this.#declared.set(name, "");
    await networks.declareBackends(name, ports);
    this.#declared.set(name, JSON.stringify(ports));
  }
}

/** Releases the virtual addresses of a cluster that is being deleted. */
export async function releaseServiceNames(
  networks: Addresses,
  spec: ServiceNamesOptions["spec"],
): Promise<void> {
  for (const name of await declaredNames(networks, spec)) await release(networks, name);
}

async function declaredNames(networks: Addresses, spec: ServiceNamesOptions["spec"]): Promise<string[]> {
  const suffix = `${serviceGroupOf(spec)}.${SERVICE_SUBDOMAIN}`;
  return (await networks.addresses())
    .filter(({ name, ports }) => ports !== undefined && name.split(".").slice(2).join(".") === suffix)
    .map(({ name }) => name.slice(0, -SERVICE_SUBDOMAIN.length - 1));
}

/** Status 409 means that tasks have the same name, so the address is theirs. */
async function release(networks: Addresses, name: string): Promise<void> {
  try {
    await networks.release(`${name}.${SERVICE_SUBDOMAIN}`);
  } catch (error) {
    if (!(error instanceof FrameworkError && [404, 409].includes(error.status ?? 0))) throw error;
  }
}

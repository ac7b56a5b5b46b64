// Assembles one Kubernetes cluster for the framework runtime: storage, certificates, scheduling, volumes and names.

import type { Socket } from "node:net";
import type { Skip } from "../../kernel/declarations/skips.ts";
import type { RuntimePorts } from "../runtime/core.ts";
import { describeRecord, RecordError } from "../runtime/records/codec.ts";
import type { BuiltInFramework, Recovered, Term } from "../runtime/runner.ts";
import type { KeyWrite } from "../runtime/store-writer.ts";
import { Networks, Store, type StoreEntry, Volumes } from "../sdk/index.ts";
import { metricsTlsOf } from "./add-ons/certificate.ts";
import { AddOns } from "./add-ons/controller.ts";
import { pathOfCluster } from "./api/authorization.ts";
import type { ClusterStatus, KubeconfigUser } from "./api/types.ts";
import { type ClientCredentials, KubernetesClient } from "./client/client.ts";
import { endpointsForPods } from "./control-plane/api-endpoints.ts";
import type { CoreStatus } from "./core/status.ts";
import type { PendingPods } from "./core/summary.ts";
import { Driver } from "./driver/driver.ts";
import { ApiServers } from "./hosting/api-servers.ts";
import { Configurator } from "./hosting/configurator.ts";
import type { InternalEndpoint } from "./hosting/gateway.ts";
import { InternalEndpoints } from "./hosting/internal-endpoints.ts";
import { KubeconfigGrants } from "./hosting/kubeconfig-grants.ts";
import type { ClusterOptions } from "./hosting/options.ts";
import { apiServersOf, membersOf, statusOf } from "./hosting/status.ts";
import { startLoadBalancers } from "./load-balancers/start.ts";
import { type ClusterSpec, frameworkNameOf, nodeNameOf } from "./model.ts";
import { followNodeNetworks } from "./network/node-networks.ts";
import { PortClaims } from "./network/port-claims.ts";
import { ServiceNames } from "./network/service-names.ts";
import { type IssuedKubeconfig, issueKubeconfig } from "./pki/kubeconfig.ts";
import { frameworkCredentials, gatewayTlsOptions, loadOrCreatePki, PKI, PKI_KEY } from "./pki/pki.ts";
import { CORE_RECORDS, encodeEntry } from "./records/executors.ts";
import { readCache } from "./restore/api-cache.ts";
import { startEtcd } from "./restore/start-etcd.ts";
import { Storage } from "./storage/storage.ts";

/** A cluster during one term. */
export interface ActiveCluster {
  accept(endpoint: InternalEndpoint, socket: Socket): void;
  update(spec: ClusterSpec): void;
  status(): ClusterStatus;
  pendingPods(): PendingPods;
  skips(): readonly Skip[];
  nodeAgents(): readonly string[];
  kubeconfig(user: KubeconfigUser, gateway: string): Promise<IssuedKubeconfig>;
}

interface TermContext extends ClusterOptions {
  readonly store: Store;
  readonly stored: readonly StoreEntry[];
  readonly ports: RuntimePorts<KeyWrite>;
  readonly term: Term;
  spec(): ClusterSpec;
}

/** The store with Kubernetes' objects. */
export function dataStoreOf(cluster: string): string {
  return `${frameworkNameOf(cluster)}.data`;
}

/** @param spec returns the latest definition */
export function kubernetesFramework(
  spec: () => ClusterSpec,
  options: ClusterOptions,
): BuiltInFramework<KeyWrite, ActiveCluster> {
  const { masters } = options;
  const name = frameworkNameOf(spec().name);
  const store = new Store({ masters, name });
  return {
    store,
    scheduler: { masters, name, gpus: true },
    // Tasks are useless without the certificates and objects of their own cluster.
    isTiedToStore: true,
    records: { ...CORE_RECORDS, [PKI_KEY]: PKI },
    encode: encodeEntry,
    recover: (stored, ports, term) => recover({ ...options, spec, store, stored, ports, term }),
  };
}

async function recover(context: TermContext): Promise<Recovered<ActiveCluster>> {
  const { spec, store, clock, logger, ports, masters, registry } = context;
  const { name, role } = spec();
  const pki = await loadOrCreatePki(store, name, clock.wallMs());
  const credentials = await frameworkCredentials(pki, clock.wallMs());
  const tls = await gatewayTlsOptions(pki, name, clock.wallMs());
  const metricsTls = await metricsTlsOf(pki, clock.wallMs());
  const etcd = await etcdOf(context, credentials, () => driver.status()).catch((error: unknown) => {
    throw error instanceof RecordError ? new Error(describeRecord(dataStoreOf(name), error)) : error;
  });
  let servers: readonly string[] = [];
  const client = new KubernetesClient({ servers: () => servers, credentials: () => credentials });
  const volumes = new Volumes({ masters });
  const networks = new Networks({ masters });
  const agentOf = (node: string): string | undefined =>
    driver.status().nodes.find((each) => nodeNameOf(each.hostname) === node)?.agentId;
  const storage = new Storage({
    spec: spec(),
    client,
    volumes,
    clock,
    logger,
    agentOf,
    restore: ports.restore,
  });
  const names = new ServiceNames({ spec: spec(), client, networks, logger });
  const configurator = new Configurator({
    pki,
    clock,
    logger,
    spec,
    send: ports.send,
    addresses: () => ({ gateway: context.gateway(), apiServers: servers }),
    members: () => membersOf(driver.status()),
  });
  const apiServers = new ApiServers({
    clock,
    client,
    current: () => apiServersOf(driver.status()),
    forPods: () => endpointsForPods(servers, configurator.addressForPods),
    async announce(current) {
      servers = current;
      configurator.announceAddresses();
      if (registry.apiServersOf(name).join() === current.join()) return;
      if (!(await registry.setApiServers(name, current))) throw new Error("the cluster's entry has changed");
    },
  });
  const claims = new PortClaims(pathOfCluster(spec()), context);
  const driver: Driver = new Driver({
    ...context,
    spec: spec(),
    client,
    claims,
    ready: Promise.all([apiServers.bootstrapped, storage.synced]),
    volumesOf: (pod) => storage.volumesOf(pod),
    claimsOf: (pod) => storage.claimsOf(pod),
    explain: (demand) => context.explainDemand(frameworkNameOf(name), demand, spec().role),
  });
  const endpoints = new InternalEndpoints(name, tls, {
    etcd: (socket) => (etcd === undefined ? socket.destroy() : etcd.accept(socket)),
    extender: (socket) => driver.acceptExtender(socket),
  });
  apiServers.start();
  const nodeNetworks = followNodeNetworks({
    spec: spec(),
    client,
    clock,
    logger,
    nodes: () => driver.status().nodes,
  });
  const grants = startGrants(context, client, apiServers);
  const loadBalancers = startLoadBalancers(context, client, claims, agentOf);
  const addOns = new AddOns({ ...context, client, metricsTls, bootstrapped: apiServers.bootstrapped });
  return {
    adopter: driver.adopter,
    demand: () => driver.demand(),
    budgets: () => driver.budgets(),
    roles: [role],
    core: {
      accept: (endpoint, socket) => endpoints.accept(endpoint, socket),
      update(next) {
        driver.update(next);
        addOns.update();
      },
      status() {
        const status = statusOf(spec(), driver.status(), configurator, apiServers.waitsFor, etcd?.usage());
        const reasons = [status.reason ?? addOns.problem ?? loadBalancers.problem, nodeNetworks.warning()];
        return { ...status, reason: reasons.filter(Boolean).join("; ") || null };
      },
      pendingPods: () => driver.pendingPods(),
      skips: () => driver.skips(),
      nodeAgents: () => driver.status().nodes.map(({ agentId }) => agentId),
      async kubeconfig({ principal, holder }, gateway) {
        const group = holder && (await grants.add(holder, clock.wallMs()));
        return await issueKubeconfig(pki, { cluster: name, gateway, principal, group }, clock.wallMs());
      },
    },
    handle(input) {
      // Messages are dropped while the scheduler is disconnected.
      if (input.kind === "subscribed") {
        configurator.announceAddresses();
        etcd?.onSubscribed?.();
      }
      return driver.handle(input);
    },
    handleExecutor(input) {
      if (input.kind !== "message") return driver.handleExecutor(input);
      void configurator.onMessage(input, input.data);
      etcd?.onMessage?.(input, input.data);
    },
    stop(cause) {
      driver.stop(cause);
      for (const part of [
        apiServers,
        grants,
        loadBalancers,
        claims,
        addOns,
        storage,
        names,
        nodeNetworks,
        etcd,
      ])
        part?.stop();
      for (const part of [endpoints, client, volumes, networks]) part.close();
    },
  };
}

function startGrants(
  context: TermContext,
  client: KubernetesClient,
  apiServers: ApiServers,
): KubeconfigGrants {
  const { clock, registry, spec } = context;
  const grants = new KubeconfigGrants({
    clock,
    client,
    isBootstrapped: () => apiServers.waitsFor === null,
    isRevoked: (holder) => context.isRevoked(holder, pathOfCluster(spec())),
    read: () => registry.grantsOf(spec().name),
    write: (next) => registry.setGrants(spec().name, next),
  });
  grants.start();
  void apiServers.bootstrapped.then(() => grants.sync());
  return grants;
}

/** Undefined with an external etcd. */
async function etcdOf(context: TermContext, credentials: ClientCredentials, members: () => CoreStatus) {
  const { spec, masters, logger, ports, term } = context;
  const { clock, send, restore } = ports;
  if (spec().etcd !== undefined) return undefined;
  return await startEtcd({
    clock,
    logger,
    send,
    members,
    leaseVersion: term.leaseVersion,
    onFailure: term.fail,
    store: new Store({ masters, name: dataStoreOf(spec().name) }),
    restore: restore !== undefined && spec().createdAt < restore.at ? restore : undefined,
    readCache(apiServer, signal) {
      const client = new KubernetesClient({ servers: () => [apiServer], credentials: () => credentials });
      return readCache(client, signal).finally(() => client.close());
    },
  });
}

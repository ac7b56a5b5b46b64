// The addresses of services and tasks, as Swarm reports them. Each has one address on all its networks.
import { SERVICE_SUBDOMAIN } from "../../../contract/cluster-network.ts";
import type { Call } from "../http/route.ts";
import { givesAddress, type Network } from "../networks/model.ts";
import { PREFIX_LENGTH } from "../networks/views.ts";
import type { Service, SwarmTask } from "./model.ts";
import { attachedNetworksOf, virtualNameOf } from "./spec/names.ts";

export interface Addresses {
  readonly networks: readonly Network[];
  /** By name. */
  readonly virtual: ReadonlyMap<string, string>;
}

export async function loadAddresses(
  { engine, caller }: Call,
  services: readonly Service[],
): Promise<Addresses> {
  const [networks, virtual] = await Promise.all([
    engine.networks.list(caller.namespace),
    engine.networks.virtualAddresses(services.filter(expectsAddress).map(addressNameOf)),
  ]);
  return { networks, virtual };
}

/** The masters assign the address when the first task is launched. */
function expectsAddress(service: Service): boolean {
  const hasName = service.app.networks?.some(({ mode }) => mode === "container") === true;
  return hasName && service.spec.EndpointSpec?.Mode !== "dnsrr";
}

function addressNameOf({ namespace, spec }: Service): string {
  return `${virtualNameOf(namespace, spec)}.${SERVICE_SUBDOMAIN}`.toLowerCase();
}

export function virtualIpsOf(
  service: Service,
  { networks, virtual }: Addresses,
): readonly object[] | undefined {
  const address = expectsAddress(service) ? virtual.get(addressNameOf(service)) : undefined;
  if (address === undefined) return undefined;
  return attachedNetworksOf(service.spec, networks).map(({ network }) => ({
    NetworkID: network.id,
    Addr: `${address}/32`,
  }));
}

export function attachmentsOf({ spec, live }: SwarmTask, networks: readonly Network[]): readonly object[] {
  const address = live?.ipAddresses[0]?.ipAddress;
  return attachedNetworksOf(spec, networks).map(({ network }) => {
    const { id, name, labels, driver, scope, isInternal, isAttachable } = network;
    const Spec = { Name: name, Labels: labels, DriverConfiguration: { Name: driver }, Scope: scope };
    return {
      Network: {
        ID: id,
        Spec: { ...Spec, Internal: isInternal, Attachable: isAttachable },
        DriverState: { Name: driver },
      },
      Addresses: address !== undefined && givesAddress(network) ? [`${address}/${PREFIX_LENGTH}`] : undefined,
    };
  });
}

// The events of networks.
import type { Engine } from "../engine.ts";
import type { Container, Endpoint } from "../model.ts";
import { builtInNetworks, isAttached, type Network } from "./model.ts";

export function emitNetworkEvent(
  { events }: Engine,
  { namespace, id, name, driver }: Network,
  action: string,
  attributes: Readonly<Record<string, string>> = {},
): void {
  events.emit({ namespace, type: "network", action, id, attributes: { ...attributes, name, type: driver } });
}

function activeEndpoints(container: Container | undefined): readonly Endpoint[] {
  return container !== undefined && isAttached(container) ? container.endpoints : [];
}

/** As in Docker, a container connects when it starts and disconnects when it exits. */
export function reportAttachments(
  engine: Engine,
  before: Container | undefined,
  after: Container | undefined,
): void {
  const container = after ?? before;
  if (container === undefined || container.definition.isInternal) return;
  const { namespace } = container;
  const report = (action: string, these: readonly Endpoint[], others: readonly Endpoint[]): void => {
    for (const { networkId } of these) {
      if (others.some((each) => each.networkId === networkId)) continue;
      const network =
        engine.table<Network>("networks").get(namespace, networkId) ??
        builtInNetworks(namespace).find(({ id }) => id === networkId);
      if (network !== undefined) emitNetworkEvent(engine, network, action, { container: container.id });
    }
  };
  report("disconnect", activeEndpoints(before), activeEndpoints(after));
  report("connect", activeEndpoints(after), activeEndpoints(before));
}

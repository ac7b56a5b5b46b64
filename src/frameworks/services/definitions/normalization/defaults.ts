// Defaults shared by apps and pods.
import type { DefinitionSettings } from "../settings.ts";
import type { Network, UnreachableStrategy, UpgradeStrategy } from "../types.ts";

export const defaultUnreachableStrategy: UnreachableStrategy = {
  inactiveAfterSeconds: 0,
  expungeAfterSeconds: 0,
};
export const defaultUpgradeStrategy: UpgradeStrategy = { maximumOverCapacity: 1, minimumHealthCapacity: 1 };
/** No surge, because two instances cannot share a volume. */
export const residentUpgradeStrategy: UpgradeStrategy = {
  maximumOverCapacity: 0,
  minimumHealthCapacity: 0.5,
};

export function withDefaultNetworkName(
  network: Network,
  { defaultNetworkName }: DefinitionSettings,
): Network {
  const isNamed = network.name !== undefined || network.mode !== "container";
  return isNamed || defaultNetworkName === undefined ? network : { ...network, name: defaultNetworkName };
}

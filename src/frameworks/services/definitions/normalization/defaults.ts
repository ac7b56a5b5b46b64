// Defaults shared by apps and pods.

import { isDeepEqual } from "../../../../kernel/deep-equal.ts";
import type { Network } from "../../../shared/definitions/types.ts";
import { hasWritableVolume } from "../mounted-volumes.ts";
import type { DefinitionSettings } from "../settings.ts";
import type { App, UnreachableStrategy, UpgradeStrategy } from "../types.ts";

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

export function completeUpgradeStrategy(
  { labels, upgradeStrategy }: App,
  hasVolumes: boolean,
): UpgradeStrategy {
  // Validation allows such an app no other values.
  if (upgradeStrategy !== undefined && labels?.MARATHON_SINGLE_INSTANCE_APP === "true")
    return { maximumOverCapacity: 0, minimumHealthCapacity: 0, ...upgradeStrategy };
  return { ...(hasVolumes ? residentUpgradeStrategy : defaultUpgradeStrategy), ...upgradeStrategy };
}

export function withDefaultNetworkName(
  network: Network,
  { defaultNetworkName }: DefinitionSettings,
): Network {
  const isNamed = network.name !== undefined || network.mode !== "container";
  return isNamed || defaultNetworkName === undefined ? network : { ...network, name: defaultNetworkName };
}

/** An update that adds the first writable named volume must not inherit the default strategies of an app without one. */
export function withoutOutdatedDefaults(current: App, changes: Partial<App>): App {
  if (hasWritableVolume(current) || !hasWritableVolume({ ...current, ...changes })) return current;
  const { upgradeStrategy, unreachableStrategy, ...rest } = current;
  return {
    ...rest,
    ...(upgradeStrategy === undefined || isDeepEqual(upgradeStrategy, defaultUpgradeStrategy)
      ? {}
      : { upgradeStrategy }),
    ...(unreachableStrategy === undefined || isDeepEqual(unreachableStrategy, defaultUnreachableStrategy)
      ? {}
      : { unreachableStrategy }),
  };
}

/** Sets `minimumHealthCapacity`, and keeps the surge that the app has or would get by default. */
export function withMinHealthy(app: App, minimumHealthCapacity: number | undefined): App {
  if (minimumHealthCapacity === undefined) return app;
  const strategy =
    app.upgradeStrategy ?? (hasWritableVolume(app) ? residentUpgradeStrategy : defaultUpgradeStrategy);
  return { ...app, upgradeStrategy: { ...strategy, minimumHealthCapacity } };
}

// Settings that affect validation and defaults. They have the same names and meanings as Marathon's flags.
import { type Namespaces, NO_NAMESPACES } from "../../shared/definitions/namespaces.ts";

export type Feature = "external_volumes" | "gpu_resources" | "secrets";

export interface DefinitionSettings {
  /** The default role outside of groups with `enforceRole`. */
  readonly mesosRole: string;
  /** Enabled features. Definitions that need any other feature are rejected. */
  readonly features: ReadonlySet<Feature>;
  /** The name given to container networks that have none. */
  readonly defaultNetworkName?: string;
  readonly mesosBridgeName: string;
  /** Whether new top-level groups get `enforceRole`. */
  readonly newGroupEnforceRole: "off" | "top";
  /** Inclusive range of automatically assigned service ports. */
  readonly localPortMin: number;
  readonly localPortMax: number;
  /** Not a flag: the masters report them. */
  readonly namespaces: Namespaces;
}

export const defaultSettings: DefinitionSettings = {
  mesosRole: "*",
  features: new Set(),
  mesosBridgeName: "mesos-bridge",
  newGroupEnforceRole: "off",
  localPortMin: 10_000,
  localPortMax: 20_000,
  namespaces: NO_NAMESPACES,
};

/** The features that `tepui services` enables by default. */
export const DEFAULT_FEATURES: readonly Feature[] = ["secrets", "gpu_resources"];

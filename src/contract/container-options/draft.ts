// The container options while they are being parsed. Parsers describe unsupported requests in phrases that follow "This
// agent does not support: ".
import type { LayerRequest } from "../layers/request.ts";
import type { LogRotation } from "./log-options.ts";
import type { LinuxOptions, Mount } from "./types.ts";

type Mutable<T> = { -readonly [Key in keyof T]: T[Key] };

export interface OptionsDraft {
  readonly mounts: Mount[];
  readonly linux: Mutable<LinuxOptions>;
  /** The command's variables and those of Docker's `env` parameters, which override them. */
  readonly environment: Record<string, string>;
  /** Overrides the image's entrypoint. */
  entrypoint?: string;
  workingDir?: string;
  user?: string;
  stopSignal?: number;
  /** See ContainerSpec. */
  imageLogins?: string;
  logRotation?: Partial<LogRotation>;
  layer?: Partial<LayerRequest>;
  readonly limits: Mutable<LimitOverrides>;
  readonly addedCapabilities: string[];
  readonly droppedCapabilities: string[];
  readonly unsupported: string[];
}

/** Overrides the limits that are derived from the resources. 0 means no limit. */
export interface LimitOverrides {
  readonly memoryBytes?: number;
  readonly softMemoryBytes?: number;
  /** Hard limit, in thousandths of a CPU. */
  readonly cpuQuotaMillis?: number;
  readonly pids?: number;
}

export function newDraft(): OptionsDraft {
  return {
    mounts: [],
    linux: {},
    environment: {},
    limits: {},
    addedCapabilities: [],
    droppedCapabilities: [],
    unsupported: [],
  };
}

// The flags of `tepui kubernetes create` and `upgrade`, and the requests that they stand for.

import { readFile } from "node:fs/promises";
import { DEFAULT_IMAGES } from "../../../contract/images/defaults.ts";
import { KUBERNETES_MIN_NODES_MAX } from "../../../frameworks/kubernetes/api/limits.ts";
import type { CreateRequest, UpgradeRequest } from "../../../frameworks/kubernetes/api/types.ts";
import { ADD_ONS, type ExternalEtcd, type ProgramSources } from "../../../frameworks/kubernetes/model.ts";
import { omitUndefined } from "../../../frameworks/shared/tasks/omit-undefined.ts";
import { isScoped, requireNamespace } from "../../../host/definitions/namespace-scope.ts";
import type { ServiceFlags } from "../../flags/client-settings.ts";
import { parseApiAddress } from "../../flags/common-settings.ts";
import { type FlagsOf, type Setting, wholeNumber } from "../../flags/settings.ts";

export type UpgradeFlags = FlagsOf<typeof upgradeSettings> & ServiceFlags;

export type CreateFlags = FlagsOf<typeof createSettings> & ServiceFlags;

export const TIMEOUT_SECONDS_DEFAULT = 600;

export const timeoutSetting = {
  flags: "--timeout <seconds>",
  description: "how long to wait; the change continues afterwards",
  variable: "TEPUI_KUBERNETES_TIMEOUT",
  default: TIMEOUT_SECONDS_DEFAULT,
  parse: wholeNumber(1, 86_400),
} as const satisfies Setting;

export const serverSetting = {
  flags: "--server <host:port>",
  description: "address for the kubeconfig: any services process, or a TCP load balancer in front of them",
  variable: "TEPUI_KUBERNETES_SERVER",
  defaultText: "the services API's address",
  parse: parseApiAddress,
} as const satisfies Setting;

export const directSetting = {
  flags: "--direct",
  description:
    "let the context connect to one services process, without the local forwarder that reaches any of them",
  variable: "TEPUI_KUBERNETES_DIRECT",
} as const satisfies Setting;

const changeableSettings = [
  {
    flags: "--replicas <n>",
    description: "number of control plane replicas; a new cluster has 1",
    choices: ["1", "3"],
  },
  {
    flags: "--bin-dir <path>",
    description: "directory on the agents with Kubernetes' programs, searched before their PATH",
  },
  {
    flags: "--download <program=uri>",
    description: "download a program, such as kubelet, instead; repeatable, and needs --sha256",
    separator: ",",
  },
  { flags: "--sha256 <program=checksum>", description: "checksum of a download; repeatable", separator: "," },
  {
    flags: "--pause-image <image>",
    description: `image of the pods' sandbox containers; a new cluster uses ${DEFAULT_IMAGES.pause}`,
  },
  {
    flags: "--node-idle-timeout <seconds>",
    description:
      "remove a node that has had no pods, apart from DaemonSets', for this long; a new cluster uses 300",
    parse: wholeNumber(1, 604_800),
  },
  {
    flags: "--min-nodes <n>",
    description: "keep this many nodes even without pods, so that DaemonSets run; a new cluster keeps 0",
    variable: "TEPUI_KUBERNETES_MIN_NODES",
    parse: wholeNumber(0, KUBERNETES_MIN_NODES_MAX),
  },
  {
    flags: "--add-on <name[=image]>",
    description: `run an add-on, optionally from another image: ${ADD_ONS.join(" or ")}; repeatable`,
    variable: "TEPUI_KUBERNETES_ADD_ON",
    separator: ",",
  },
  timeoutSetting,
] as const satisfies readonly Setting[];

export const upgradeSettings = [
  ...changeableSettings,
  {
    flags: "--remove-add-on <name>",
    description: "remove an add-on; repeatable",
    variable: "TEPUI_KUBERNETES_REMOVE_ADD_ON",
    separator: ",",
  },
] as const satisfies readonly Setting[];

export const createSettings = [
  ...changeableSettings,
  {
    flags: "--service-range <range>",
    description: "IPv4 range of the Services' cluster IPs",
    defaultText: "10.96.0.0/16, or the next free /16",
  },
  {
    flags: "--node-port-range <first-last>",
    description: "ports of NodePort Services; agents must not offer them",
    defaultText: "30000-30999",
  },
  {
    flags: "--etcd-servers <urls>",
    description: "keep Kubernetes' objects in this etcd instead of Tepui's store",
    separator: ",",
  },
  { flags: "--etcd-ca <path>", description: "CA certificate of the etcd servers" },
  { flags: "--etcd-cert <path>", description: "client certificate for etcd" },
  { flags: "--etcd-key <path>", description: "key of the client certificate for etcd" },
  serverSetting,
  directSetting,
] as const satisfies readonly Setting[];

export function toUpgradeRequest(flags: UpgradeFlags): UpgradeRequest {
  const { replicas, pauseImage, nodeIdleTimeout, minNodes } = flags;
  return omitUndefined({
    replicas: replicas === undefined ? undefined : replicas === "1" ? 1 : 3,
    programs: toPrograms(flags),
    pauseImage,
    nodeIdleTimeoutMs: nodeIdleTimeout && nodeIdleTimeout * 1_000,
    minNodes,
    addOns: toAddOns(flags),
  } as const);
}

export async function toCreateRequest(name: string, flags: CreateFlags): Promise<CreateRequest> {
  const { serviceRange, nodePortRange } = flags;
  const etcd = await toEtcd(flags);
  return {
    name,
    ...(isScoped(flags) ? { namespace: requireNamespace(flags) } : {}),
    ...toUpgradeRequest(flags),
    ...omitUndefined({ etcd, serviceRange, nodePortRange }),
  };
}

function toAddOns({ addOn = [], removeAddOn = [] }: UpgradeFlags): UpgradeRequest["addOns"] {
  const added = addOn.map((text) => {
    const [name = "", ...image] = text.split("=");
    return [toAddOnName(name), image.length === 0 ? {} : { image: image.join("=") }] as const;
  });
  const removed = removeAddOn.map((name) => [toAddOnName(name), null] as const);
  for (const [name] of removed)
    if (added.some(([other]) => other === name)) throw new Error(`${name} cannot be both added and removed`);
  return added.length + removed.length === 0 ? undefined : Object.fromEntries([...added, ...removed]);
}

function toAddOnName(text: string): string {
  const name = ADD_ONS.find((each) => each === text.trim().toLowerCase());
  if (name === undefined) throw new Error(`there is no add-on '${text}'; expecting ${ADD_ONS.join(" or ")}`);
  return name;
}

function toPrograms({ binDir, download = [], sha256 = [] }: UpgradeFlags): ProgramSources | undefined {
  const uris = byProgram("--download", download);
  const checksums = byProgram("--sha256", sha256);
  for (const program of [...uris.keys(), ...checksums.keys()])
    if (!uris.has(program) || !checksums.has(program))
      throw new Error(`${program} needs both --download ${program}=URI and --sha256 ${program}=CHECKSUM`);
  if (binDir === undefined && uris.size === 0) return undefined;
  const downloads = [...uris].map(([program, uri]) => [program, { uri, sha256: checksums.get(program) }]);
  return { ...(binDir === undefined ? {} : { directory: binDir }), downloads: Object.fromEntries(downloads) };
}

function byProgram(flag: string, pairs: readonly string[]): ReadonlyMap<string, string> {
  return new Map(
    pairs.map((pair) => {
      const [, program, value] = /^([\w-]+)\s*=(.+)$/.exec(pair) ?? [];
      if (program === undefined || value === undefined)
        throw new Error(`${flag} must start with a program, as in kubelet=${pair}`);
      return [program.toLowerCase(), value];
    }),
  );
}

async function toEtcd(flags: CreateFlags): Promise<ExternalEtcd | undefined> {
  const { etcdServers, etcdCa, etcdCert, etcdKey } = flags;
  const files: Record<string, string> = {};
  for (const [name, path] of Object.entries({ ca: etcdCa, cert: etcdCert, key: etcdKey })) {
    if (path === undefined) continue;
    if (etcdServers === undefined) throw new Error(`--etcd-${name} needs --etcd-servers`);
    files[name] = await readFile(path, "utf8");
  }
  return etcdServers && { servers: etcdServers, ...files };
}

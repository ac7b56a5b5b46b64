// A cluster definition, and the framework's response to a hello for it.
import type { ClusterSpec } from "../../../../../src/frameworks/kubernetes/model.ts";
import {
  type ConfigurationContext,
  configurationFor,
} from "../../../../../src/frameworks/kubernetes/pki/configuration.ts";
import type { Pki } from "../../../../../src/frameworks/kubernetes/pki/pki.ts";
import type { Configure, ExecutorKind } from "../../../../../src/frameworks/kubernetes/protocol.ts";
import { silentLogger } from "../../../../../src/kernel/ports.ts";

export const SPEC: ClusterSpec = {
  name: "dev",
  role: "platform",
  replicas: 1,
  programs: { downloads: {} },
  createdAt: 0,
  generation: 1,
  serviceRange: "10.96.0.0/16",
  nodePortRange: "30000-30999",
  pauseImage: "pause",
  nodeIdleTimeoutMs: 60_000,
};

export interface HelloOptions extends Partial<ConfigurationContext> {
  readonly hostname?: string;
  readonly addresses?: readonly string[];
  readonly revision?: string;
}

export function respond(pki: Pki, kind: ExecutorKind, options: HelloOptions = {}) {
  const { hostname = "Host-1", addresses = ["192.0.2.1"], revision = null, ...overrides } = options;
  const context = { pki, spec: SPEC, gateway: "192.0.2.9:8080", apiServers: [], logger: silentLogger };
  return configurationFor(
    { ...context, nowMs: Date.now(), ...overrides },
    { kind, hostname },
    { addresses, revision },
  );
}

export async function configure(pki: Pki, kind: ExecutorKind, options?: HelloOptions): Promise<Configure> {
  const response = await respond(pki, kind, options);
  if (response.kind !== "configure") throw new Error("the framework issued no certificates");
  return response;
}

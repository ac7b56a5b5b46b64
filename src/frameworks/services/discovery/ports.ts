// Resolves a port label to the addresses of an app's ready instances.
import { formatAddress } from "../../../kernel/address.ts";
import type { PathId } from "../../shared/definitions/types.ts";
import { backendsOfInstance } from "../api/render/backends.ts";
import { instancesOf, specOf } from "../api/render/specs.ts";
import { isServing } from "../core/instances/serving.ts";
import type { AppDefinition } from "../definitions/types.ts";
import type { Instance, ServicesState } from "../model.ts";
import { portsOfApp, servicePortsOfApp } from "../placement/spec-ports.ts";

/** A port that the app declares, or a number on which its instances listen without declaring it. */
export type SelectedPort =
  | { readonly kind: "declared"; readonly servicePort: number }
  | { readonly kind: "undeclared"; readonly port: number };

export interface LabelError {
  readonly label: string;
  readonly message: string;
}

export const NO_SUCH_PORT =
  "must be the number, name or index (such as index:0) of one of the service's ports";

/** @param label a number, a name, `name:NAME` or `index:N`; the default is the first port */
export function selectPort(app: AppDefinition, label = "index:0"): SelectedPort | undefined {
  const text = label.trim();
  const servicePort = servicePortsOfApp(app)[portIndex(app, text)];
  if (servicePort !== undefined) return { kind: "declared", servicePort };
  const port = /^\d+$/.test(text) ? Number(text) : 0;
  // Other machines reach a container on the bridge only through a published port.
  const isOnBridge = app.networks.some(({ mode }) => mode === "container/bridge");
  return port >= 1 && port <= 65_535 && !isOnBridge ? { kind: "undeclared", port } : undefined;
}

function portIndex(app: AppDefinition, text: string): number {
  const index = /^index:(\d+)$/.exec(text)?.[1];
  if (index !== undefined) return Number(index);
  if (!/^\d+$/.test(text))
    return portsOfApp(app).findIndex(({ name }) => name === text.replace(/^name:/, ""));
  if (Number(text) === 0) return -1;
  const mapped = portsOfApp(app).findIndex(({ containerPort }) => containerPort === Number(text));
  return mapped >= 0 ? mapped : servicePortsOfApp(app).indexOf(Number(text));
}

export function servingInstancesOf(state: ServicesState, id: PathId): readonly Instance[] {
  return instancesOf(state, id).filter((instance) => {
    const spec = specOf(state, instance);
    return spec !== undefined && isServing(spec, instance);
  });
}

/** Returns `host:port` of each ready instance. */
export function addressesOf(state: ServicesState, app: AppDefinition, port: SelectedPort): readonly string[] {
  return instancesOf(state, app.id).flatMap((instance) => addressesOfInstance(state, instance, port));
}

export function addressesOfInstance(
  state: ServicesState,
  instance: Instance,
  port: SelectedPort,
): readonly string[] {
  if (port.kind === "declared")
    return backendsOfInstance(state, instance)
      .filter(({ servicePort }) => servicePort === port.servicePort)
      .map((backend) => formatAddress(backend));
  const spec = specOf(state, instance);
  const host = Object.values(instance.tasks)[0]?.ipAddresses[0]?.ipAddress;
  if (spec === undefined || host === undefined || !isServing(spec, instance)) return [];
  return [formatAddress({ host, port: port.port })];
}

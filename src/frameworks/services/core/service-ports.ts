// Assigns service ports, on which load balancers expose an app. A port of 0 is replaced by the lowest free port, which
// the app retains across versions.
import type { AppDefinition } from "../definitions/types.ts";
import type { RunSpec } from "../model.ts";
import { SERVICE_PORT_MAX, SERVICE_PORT_MIN } from "./limits.ts";

export class ServicePorts {
  /** Reference counts, because two apps can request the same port explicitly. */
  private readonly users = new Map<number, number>();
  /** Lower bound of the free ports. */
  private lowest = SERVICE_PORT_MIN;

  use(spec: RunSpec): void {
    for (const port of servicePortsOf(spec)) this.users.set(port, (this.users.get(port) ?? 0) + 1);
  }

  free(spec: RunSpec): void {
    for (const port of servicePortsOf(spec)) {
      const users = (this.users.get(port) ?? 0) - 1;
      if (users > 0) this.users.set(port, users);
      else {
        this.users.delete(port);
        if (port >= SERVICE_PORT_MIN) this.lowest = Math.min(this.lowest, port);
      }
    }
  }

  /**
   * Returns the run spec with every service port of 0 replaced.
   * @param old the previous version, whose ports are reused
   */
  fill(spec: RunSpec, old: RunSpec | undefined): RunSpec {
    if (spec.kind === "pod") return spec;
    const before = old === undefined ? [] : servicePortsOf(old);
    const named = new Set(servicePortsOf(spec));
    const given = (index: number): number => {
      const known = before[index] ?? 0;
      const port = known >= SERVICE_PORT_MIN && !named.has(known) ? known : this.next(named);
      named.add(port);
      return port;
    };
    return { ...spec, definition: withPorts(spec.definition, given) };
  }

  /** Returns 0 if the range is exhausted. */
  private next(taken: ReadonlySet<number>): number {
    while (this.users.has(this.lowest)) this.lowest++;
    let port = this.lowest;
    while (port <= SERVICE_PORT_MAX && (this.users.has(port) || taken.has(port))) port++;
    return port <= SERVICE_PORT_MAX ? port : 0;
  }
}

function withPorts(definition: AppDefinition, given: (index: number) => number): AppDefinition {
  const { portDefinitions, container } = definition;
  const ports = portDefinitions?.map((each, index) =>
    (each.port ?? 0) === 0 ? { ...each, port: given(index) } : each,
  );
  const first = portDefinitions?.length ?? 0;
  const mappings = container?.portMappings?.map((each, index) =>
    (each.servicePort ?? 0) === 0 ? { ...each, servicePort: given(first + index) } : each,
  );
  return {
    ...definition,
    ...(ports === undefined ? {} : { portDefinitions: ports }),
    ...(container === undefined || mappings === undefined
      ? {}
      : { container: { ...container, portMappings: mappings } }),
  };
}

function servicePortsOf(spec: RunSpec): readonly number[] {
  if (spec.kind === "pod") return [];
  const { portDefinitions = [], container } = spec.definition;
  const ports = portDefinitions.map(({ port = 0 }) => port);
  return [...ports, ...(container?.portMappings ?? []).map(({ servicePort = 0 }) => servicePort)];
}

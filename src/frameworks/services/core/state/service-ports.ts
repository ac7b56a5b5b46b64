// Assigns service ports, on which load balancers expose an app. A port of 0 is replaced by the lowest free port, which
// the app retains across versions.
import type { AppDefinition } from "../../definitions/types.ts";
import type { RunSpec } from "../../model.ts";
import { SERVICE_PORT_MAX, SERVICE_PORT_MIN } from "../limits.ts";
import { settingsOf } from "../settings/settings.ts";

export class ServicePorts {
  /** Reference counts, because two apps can request the same port explicitly. */
  private readonly refCounts = new Map<number, number>();
  /** Lower bound of the free ports. */
  private lowest = SERVICE_PORT_MIN;

  use(spec: RunSpec): void {
    this.reserve(settingsOf(spec).servicePorts);
  }

  reserve(ports: readonly number[]): void {
    for (const port of ports) this.refCounts.set(port, (this.refCounts.get(port) ?? 0) + 1);
  }

  free(spec: RunSpec): void {
    for (const port of settingsOf(spec).servicePorts) {
      const count = (this.refCounts.get(port) ?? 0) - 1;
      if (count > 0) this.refCounts.set(port, count);
      else {
        this.refCounts.delete(port);
        if (port >= SERVICE_PORT_MIN) this.lowest = Math.min(this.lowest, port);
      }
    }
  }

  /**
   * Returns the run spec with every service port of 0 replaced.
   * @param old the previous version, whose ports are reused
   */
  assign(spec: RunSpec, old: RunSpec | undefined): RunSpec {
    if (spec.kind === "pod") return spec;
    const before = old === undefined ? [] : settingsOf(old).servicePorts;
    const taken = new Set(settingsOf(spec).servicePorts);
    const portAt = (index: number): number => {
      const previous = before[index] ?? 0;
      const port = previous >= SERVICE_PORT_MIN && !taken.has(previous) ? previous : this.nextFree(taken);
      taken.add(port);
      return port;
    };
    return { ...spec, definition: withPorts(spec.definition, portAt) };
  }

  /** Returns 0 if the range is exhausted. */
  private nextFree(taken: ReadonlySet<number>): number {
    while (this.refCounts.has(this.lowest)) this.lowest++;
    let port = this.lowest;
    while (port <= SERVICE_PORT_MAX && (this.refCounts.has(port) || taken.has(port))) port++;
    return port <= SERVICE_PORT_MAX ? port : 0;
  }
}

function withPorts(definition: AppDefinition, portAt: (index: number) => number): AppDefinition {
  const { portDefinitions, container } = definition;
  const ports = portDefinitions?.map((each, index) =>
    (each.port ?? 0) === 0 ? { ...each, port: portAt(index) } : each,
  );
  const first = portDefinitions?.length ?? 0;
  const mappings = container?.portMappings?.map((each, index) =>
    (each.servicePort ?? 0) === 0 ? { ...each, servicePort: portAt(first + index) } : each,
  );
  return {
    ...definition,
    ...(ports === undefined ? {} : { portDefinitions: ports }),
    ...(container === undefined || mappings === undefined
      ? {}
      : { container: { ...container, portMappings: mappings } }),
  };
}

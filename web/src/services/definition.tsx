// A summary of a service's definition.
import { PropertyList } from "../components/property-list.tsx";
import { formatDateTime, formatMemory, formatResource } from "../format.ts";
import { InstanceGauge } from "./status.tsx";
import type { Service } from "./types.ts";

export function Definition({ service }: { readonly service: Service }) {
  const { cpus, mem } = service;
  return (
    <article>
      <h2>Definition</h2>
      <PropertyList
        items={[
          ["Instances", <InstanceGauge key="instances" row={service} />],
          ["Image or command", <code key="runs">{service.runs}</code>],
          ["Resources per instance", `${formatResource("cpus", cpus)}, ${formatMemory(mem)}`],
          ["Role", service.role],
          ["Updated", formatDateTime(Date.parse(service.version))],
        ]}
      />
    </article>
  );
}

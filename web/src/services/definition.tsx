// A summary of a service's definition.
import { PropertyList } from "../components/property-list.tsx";
import { formatDateTime, formatMemory, formatResource } from "../format.ts";
import { type Fields, useDefinition } from "./definition-fields.ts";
import { InstanceGauge } from "./status.tsx";
import type { Service } from "./types.ts";

/** @param runs the image or, without one, the command */
export function programItems(runs: string, definition: Fields = {}) {
  const { cmd, args, container, docker, ucr } = definition.run ?? definition;
  const image = (container?.docker ?? docker)?.image ?? ucr?.image?.id;
  const known = Object.entries({ Image: image, Command: cmd ?? args?.join(" ") }).filter(([, text]) => text);
  const items = known.length > 0 ? known : [["Runs", runs] as const];
  return items.map(
    ([name, text]) =>
      [
        name,
        <code key={name} className="clamped" title={text}>
          {text}
        </code>,
      ] as const,
  );
}

export function Definition({ service }: { readonly service: Service }) {
  const { cpus, mem } = service;
  const definition = useDefinition(service.id).data?.definition;
  return (
    <article>
      <h2>Definition</h2>
      <PropertyList
        items={[
          ["Instances", <InstanceGauge key="instances" row={service} />],
          ...programItems(service.runs, definition),
          ["Per instance", `${formatResource("cpus", cpus)}, ${formatMemory(mem)}`],
          ["Role", service.role],
          ["Updated", formatDateTime(Date.parse(service.version))],
        ]}
      />
    </article>
  );
}

// The environment, ports, checks and volumes of a service or job.
import { ErrorMessage } from "../components/status.tsx";
import { checkRows, environmentRows, portRows, useDefinition, volumeRows } from "./definition-fields.ts";
import "./definition.css";

const SECTIONS = [
  ["Environment", environmentRows],
  ["Ports", portRows],
  ["Checks", checkRows],
  ["Volumes", volumeRows],
] as const;

export function DefinitionDetails({ id }: { readonly id: string }) {
  const { data, error } = useDefinition(id);
  const sections = SECTIONS.map(([title, read]) => ({ title, rows: read(data?.definition ?? {}) }));
  // Jobs have neither ports nor checks.
  const missing = sections.filter(
    ({ title, rows }) => rows.length === 0 && (id.startsWith("/") || !/Ports|Checks/.test(title)),
  );
  return (
    <article className="definition-details">
      <h2>Configuration</h2>
      <ErrorMessage error={error} />
      {sections.map(
        ({ title, rows }) =>
          rows.length > 0 && (
            <div key={title}>
              <h3>{title}</h3>
              <dl>
                {rows.map(([name, value]) => (
                  <div key={`${name} ${value}`}>
                    <dt>{name}</dt>
                    <dd>{value}</dd>
                  </div>
                ))}
              </dl>
            </div>
          ),
      )}
      {data !== null && missing.length > 0 && (
        <p className="muted">Not configured: {missing.map(({ title }) => title.toLowerCase()).join(", ")}</p>
      )}
    </article>
  );
}

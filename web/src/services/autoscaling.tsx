// The policy of an autoscaled service, why it holds the count, and its latest decisions.
import { useView } from "../api/history.ts";
import { formatCause } from "../format.ts";

export function Autoscaling({ id }: { readonly id: string }) {
  const { data } = useView("diagnoses", { search: id });
  const [policy, ...lines] = data?.diagnoses.find(({ kind }) => kind === "service")?.autoscaling ?? [];
  if (policy === undefined) return null;
  return (
    <article>
      <h2>Autoscaling</h2>
      <p>{policy}</p>
      {lines.map((line) => (
        <p className="muted" key={line}>
          {formatCause(line.charAt(0).toUpperCase() + line.slice(1))}
        </p>
      ))}
    </article>
  );
}

// Shows what has changed since the user started editing.
import { useQuery } from "@tanstack/react-query";
import { HttpError } from "../api/proxy.ts";
import { Diff } from "../components/diff.tsx";
import { Loading } from "../components/status.tsx";
import { fetchDefinition, type StoredDefinition } from "./api.ts";
import { type Kind, NOUNS } from "./links.tsx";
import { toYaml } from "./to-yaml.ts";

interface ConflictProps {
  readonly kind: Kind;
  readonly id: string;
  readonly base: StoredDefinition;
  readonly onMerge: (latest: StoredDefinition) => void;
}

export function Conflict({ kind, id, base, onMerge }: ConflictProps) {
  const { data, error } = useQuery({
    queryKey: ["latest-definition", kind, id, base.revision],
    queryFn: () => fetchDefinition(kind, id),
  });
  if (error instanceof HttpError && error.status === 404) {
    return (
      <div className="notice conflict" role="alert">
        <strong>This {NOUNS[kind]} has been deleted since you started editing.</strong>
        <button type="button" onClick={() => onMerge({ ...base, revision: "" })}>
          Review as a new {NOUNS[kind]}
        </button>
      </div>
    );
  }
  if (data === undefined) return <Loading error={error?.message ?? null} />;
  return (
    <div className="notice conflict" role="alert">
      <strong>This {NOUNS[kind]} has changed since you started editing.</strong>
      <Diff
        label="Changes since you started"
        before={toYaml(base.definition)}
        after={toYaml(data.definition)}
      />
      <span>
        Fields that you have changed too keep your value. You review the result before you apply it.
      </span>
      <button type="button" onClick={() => onMerge(data)}>
        Merge into my text
      </button>
    </div>
  );
}

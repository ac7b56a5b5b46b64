// The result of the dry run: errors and warnings with their lines, and the changes.
import { Diff } from "../components/diff.tsx";
import type { Preview } from "./api.ts";
import type { Problem } from "./definition-text.ts";
import { toYaml } from "./to-yaml.ts";
import type { Review } from "./use-review.ts";

/** The label of the services that the Docker Engine API manages. */
const DOCKER_SERVICE_LABEL = "TEPUI_DOCKER_SERVICE";

export function hasChanges({ before, after }: Preview): boolean {
  return before === null || toYaml(before) !== toYaml(after);
}

interface ReviewPanelProps {
  readonly review: Review;
  readonly text: string;
  readonly onSelect: (problem: Problem) => void;
}

export function ReviewPanel({ review, text, onSelect }: ReviewPanelProps) {
  const { preview, problems, error, isChecking, retry } = review;
  return (
    <>
      <div role="status">
        <ul className="findings">
          {problems.map((problem) => (
            <li key={`${problem.from} ${problem.message}`} className={problem.severity}>
              <button type="button" onClick={() => onSelect(problem)}>
                Line {text.slice(0, problem.from).split("\n").length}
              </button>
              <span>
                <strong>{problem.severity === "error" ? "Error" : "Warning"}</strong> {problem.message}
              </span>
            </li>
          ))}
        </ul>
        {error !== null && (
          <p className="error">
            {error.message}{" "}
            <button type="button" onClick={retry}>
              Check again
            </button>
          </p>
        )}
        {isChecking && preview === undefined && <p className="muted">Checking…</p>}
      </div>
      {preview !== undefined && <Changes preview={preview} />}
    </>
  );
}

function Changes({ preview }: { readonly preview: Preview }) {
  const { before, after, needsForce } = preview;
  const { labels = {} }: { readonly labels?: object } = before ?? {};
  if (!hasChanges(preview))
    return <p className="empty">No changes yet. Edit the definition to preview them here.</p>;
  return (
    <>
      {needsForce && (
        <p className="notice">A deployment is in progress. Applying this change supersedes it.</p>
      )}
      {DOCKER_SERVICE_LABEL in labels && (
        <p className="notice">
          Docker manages this service. Keep its <code>TEPUI_DOCKER</code> labels, and make the same change in
          the stack file: the next <code>docker stack deploy</code> can overwrite it.
        </p>
      )}
      <Diff label="Changes" before={before === null ? "" : toYaml(before)} after={toYaml(after)} />
    </>
  );
}

// Creates or edits a service or job as YAML, next to the dry run of the change.
import type { EditorView } from "@codemirror/view";
import { useQuery } from "@tanstack/react-query";
import { useRef, useState } from "react";
import { type Change, useChange } from "../api/change.ts";
import { ErrorMessage, Loading } from "../components/status.tsx";
import { navigateTo, useUiLocation } from "../navigation.ts";
import {
  applyDefinition,
  type DefinitionRequest,
  fetchDefinition,
  isConflict,
  type StoredDefinition,
} from "./api.ts";
import { Conflict } from "./conflict.tsx";
import { mergeChanges, type Problem } from "./definition-text.ts";
import { type Kind, NOUNS } from "./links.tsx";
import { hasChanges, ReviewPanel } from "./review-panel.tsx";
import { templateOf, useNamespaces } from "./scope.ts";
import { useDraft } from "./use-draft.ts";
import { useIsStored } from "./use-is-stored.ts";
import { type Subject, useReview } from "./use-review.ts";
import { YamlEditor } from "./yaml-editor.tsx";
import "./editor.css";

/** @param id null to create a service or job */
export function EditorPage({ kind, id }: { readonly kind: Kind; readonly id: string | null }) {
  const namespaces = useNamespaces(id);
  const { version = "" } = useUiLocation().query;
  const { data, error } = useQuery({
    queryKey: ["definition", kind, id, version],
    queryFn: () => fetchStart(kind, id ?? "", version),
    enabled: id !== null,
    staleTime: Number.POSITIVE_INFINITY,
  });
  const template = templateOf(kind, namespaces ?? []);
  const start = id === null ? { stored: { revision: "", definition: template }, initial: template } : data;
  if (namespaces === undefined || start === undefined) return <Loading error={error?.message ?? null} />;
  return <Editor subject={{ kind, id, version, namespaces }} {...start} />;
}

interface Start {
  readonly stored: StoredDefinition;
  /** The definition that the text starts with. */
  readonly initial: object;
}

/** The text of an earlier version is a change of the current one, unless the service has been deleted. */
async function fetchStart(kind: Kind, id: string, version: string): Promise<Start> {
  const selected = await fetchDefinition(kind, id, version);
  const stored = version === "" || selected.revision === "" ? selected : await fetchDefinition(kind, id);
  return { stored, initial: selected.definition };
}

function Editor({ subject, stored, initial }: Start & { readonly subject: Subject }) {
  const { kind, id } = subject;
  const { at } = useUiLocation();
  const view = useRef<EditorView>(null);
  const { text, base, update, discard } = useDraft(subject, stored, initial);
  // The confirmation holds only for the text that the user has seen it with.
  const [confirmedText, setConfirmedText] = useState<string | null>(null);
  const dropVolumes = confirmedText === text;
  const review = useReview(subject, text, base.revision, dropVolumes);
  const { request, preview, isChecking } = review;
  const leave = (target: string | null): void => {
    discard();
    navigateTo({ page: target === null ? kind : `${kind}/${encodeURIComponent(target)}`, at, query: {} });
  };
  const apply = useChange((reviewed: DefinitionRequest) =>
    applyDefinition(kind, reviewed, preview?.needsForce === true),
  );
  const [sent, setSent] = useState({ id: "", text: "" });
  const send = (reviewed: DefinitionRequest, target: string): void => {
    setSent({ id: target, text });
    // The new dry run explains a conflict, or a deployment that has started since the last one.
    apply.send(reviewed, { onSuccess: () => leave(target), onError: review.retry });
  };
  const isStored = useIsStored(kind, sent.id, apply.problem !== null && sent.text === text ? request : null);
  const merge = (latest: StoredDefinition): void => {
    const insert = mergeChanges(text, base.definition, latest.definition);
    view.current?.dispatch({ changes: { from: 0, to: text.length, insert } });
    view.current?.focus();
    update({ base: latest });
    apply.reset();
  };
  const select = ({ from }: Problem): void => {
    view.current?.dispatch({ selection: { anchor: Math.min(from, text.length) }, scrollIntoView: true });
    view.current?.focus();
  };
  const canApply =
    at === "" && preview !== undefined && hasChanges(preview) && !isChecking && !apply.isPending;
  return (
    <section>
      <header className="page-header">
        <h1>{id === null ? `New ${NOUNS[kind]}` : `Edit ${id.replace(/^\//, "")}`}</h1>
      </header>
      {at !== "" && (
        <p className="notice">The editor changes the live cluster. Go back to live to apply your change.</p>
      )}
      <div className="editor-panes">
        <div>
          <h2>
            Definition <span className="muted">in YAML, without defaults</span>
          </h2>
          <YamlEditor
            text={text}
            problems={review.problems}
            onChange={(next) => update({ text: next })}
            view={view}
          />
        </div>
        <div className="review">
          <h2>
            Dry run <span className="muted">with defaults filled in</span>
          </h2>
          {isStored ? (
            <div className="notice conflict" role="alert">
              <strong>Your change has taken effect: the {NOUNS[kind]} has this definition.</strong>
              <button type="button" onClick={() => leave(sent.id)}>
                View the {NOUNS[kind]}
              </button>
            </div>
          ) : id !== null && isConflict(review.error) ? (
            <Conflict kind={kind} id={id} base={base} onMerge={merge} />
          ) : (
            <ReviewPanel review={review} text={text} onSelect={select} />
          )}
          {(review.dropsVolumes || dropVolumes) && (
            <label className="choice">
              <input
                type="checkbox"
                checked={dropVolumes}
                onChange={({ target }) => setConfirmedText(target.checked ? text : null)}
              />{" "}
              Drop the omitted volumes: unmount them, and retain their data
            </label>
          )}
          {!isStored && !isConflict(apply.error) && <ErrorMessage error={applyProblem(apply)} />}
          <footer className="actions">
            <button type="button" onClick={() => leave(id)}>
              Discard
            </button>
            <button
              type="button"
              className="primary"
              disabled={!canApply}
              onClick={() => request && preview && send(request, preview.id)}
            >
              {apply.isPending ? "Applying…" : "Apply"}
            </button>
          </footer>
        </div>
      </div>
    </section>
  );
}

function applyProblem({
  problem,
  isUnknown,
  isLocked,
}: Pick<Change, "problem" | "isUnknown" | "isLocked">): string | null {
  if (isLocked) return "A deployment has started since the dry run. Apply again to supersede it.";
  return problem === null || isUnknown ? problem : `Apply failed: ${problem}`;
}

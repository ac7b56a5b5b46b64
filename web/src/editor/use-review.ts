// Validates the editor's text and runs the dry run whenever the user pauses.
import { useQuery } from "@tanstack/react-query";
import { useMemo } from "react";
import { sleep } from "../api/refetch-limiter.ts";
import { type DefinitionRequest, dropsVolumes, findingsOf, type Preview, previewDefinition } from "./api.ts";
import { locate, type Problem, parseText } from "./definition-text.ts";
import type { Kind } from "./links.tsx";
import { qualify } from "./scope.ts";

const PAUSE_MS = 300;

export interface Subject {
  readonly kind: Kind;
  /** Null for a new service or job. */
  readonly id: string | null;
  /** The version of a service that the text starts from; empty for the current one. */
  readonly version: string;
  readonly namespaces: readonly string[];
}

export interface Review {
  /** Null if the text is invalid. */
  readonly request: DefinitionRequest | null;
  /** While `isChecking`, the preview of an earlier text. */
  readonly preview: Preview | undefined;
  readonly isChecking: boolean;
  readonly problems: readonly Problem[];
  /** An error that concerns no specific field. */
  readonly error: Error | null;
  /** Whether the change was refused only because it unmounts a volume. */
  readonly dropsVolumes: boolean;
  readonly retry: () => void;
}

export function useReview(
  { kind, id, namespaces }: Subject,
  text: string,
  revision: string,
  dropVolumes: boolean,
): Review {
  const parsed = useMemo(() => parseText(text), [text]);
  const definition = parsed.fields && qualify(kind, parsed.fields, namespaces);
  const isRenamed = id !== null && definition !== null && withoutSlash(definition.id) !== withoutSlash(id);
  const request = definition === null || isRenamed ? null : { revision, definition, dropVolumes };
  const { data, error, isFetching, refetch } = useQuery({
    queryKey: ["dry-run", kind, request],
    queryFn: async ({ signal }) => {
      await sleep(PAUSE_MS);
      signal.throwIfAborted();
      return await previewDefinition(kind, request as DefinitionRequest);
    },
    enabled: request !== null,
    placeholderData: (previous) => previous,
  });
  const preview = request === null || error !== null ? undefined : data;
  const problems = useMemo((): readonly Problem[] => {
    const renamed = {
      path: "/id",
      message: `cannot be changed; it must be ${id}`,
      severity: "error",
    } as const;
    const findings = isRenamed ? [renamed] : findingsOf(preview, error);
    const located = findings.map(({ path, message, severity }) => ({
      ...locate(parsed.document, path),
      message: path.length > 1 ? `${path.slice(1).replaceAll("/", ".")}: ${message}` : message,
      severity,
    }));
    return [...parsed.problems, ...located];
  }, [parsed, isRenamed, id, preview, error]);
  const isExplained = problems.some(({ severity }) => severity === "error");
  return {
    request,
    preview,
    isChecking: isFetching,
    problems,
    error: isExplained ? null : error,
    dropsVolumes: dropsVolumes(error),
    retry: () => void refetch(),
  };
}

function withoutSlash(id: unknown): string {
  return String(id).replace(/^\//, "");
}

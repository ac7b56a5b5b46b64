// Stands in for the page of a service or job that does not exist at the selected time. Usage and other pages still link to it.
import { Link as RouterLink } from "wouter";
import { pathOfJob } from "../../../src/kernel/built-in/task-ids.ts";
import { useView } from "../api/history.ts";
import { Loading } from "../components/status.tsx";
import { formatDateTime } from "../format.ts";
import { FailedRelease } from "../logs/failed-release.tsx";
import { toUrl, useUiLocation } from "../navigation.ts";

/** @param id a job ID, or a service ID, which starts with a slash @param error of the request for its page */
export function MissingWorkload({ id, error }: { readonly id: string; readonly error: string | null }) {
  const { page } = useUiLocation();
  const isService = id.startsWith("/");
  const name = (isService ? id : pathOfJob(id)).slice(1);
  const timeline = useView("timeline", { search: name, words: "true", changes: "true" });
  const last = timeline.data?.lines.find(
    ({ subject }) => subject.id === id && subject.type === (isService ? "service" : "job"),
  );
  if (timeline.data === null) return <Loading error={timeline.error} />;
  if (last?.change?.kind !== "deletion") return <Loading error={error} />;
  return (
    <section>
      <header className="page-header">
        <h1>{name}</h1>
        <span className="state neutral">deleted</span>
      </header>
      <p className="notice">
        This {last.subject.type} was deleted on <time>{formatDateTime(last.wall)}</time>
        {last.by !== null && ` by ${last.by}`}.{" "}
        <RouterLink href={toUrl({ page, at: new Date(last.wall - 1).toISOString(), query: {} })}>
          View it as it was before
        </RouterLink>
      </p>
      {isService && <FailedRelease id={id} />}
    </section>
  );
}

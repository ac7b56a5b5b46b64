// The links between an application and its services and jobs.
import { jobName } from "../../../src/kernel/built-in/task-ids.ts";
import { Link } from "../components/link.tsx";
import { useDefinition } from "../services/definition-fields.ts";

export function ApplicationLink({ id }: { readonly id: string }) {
  return <Link page={`applications/${encodeURIComponent(id)}`}>{id.slice(1)}</Link>;
}

/** @param id a job ID, or a service ID, which starts with a slash */
export function PartLink({ id }: { readonly id: string }) {
  const isService = id.startsWith("/");
  return (
    <Link page={`${isService ? "services" : "jobs"}/${encodeURIComponent(id)}`}>
      {isService ? id.slice(1) : `${jobName(id).replace(/^\//, "")} (job)`}
    </Link>
  );
}

/** Shows nothing for a service or job that belongs to no application. */
export function PartOf({ id }: { readonly id: string }) {
  const application = useDefinition(id).data?.application;
  if (application === undefined) return null;
  return (
    <span className="muted">
      Part of the application <ApplicationLink id={application} />
    </span>
  );
}

/** For the dialogs that roll back one service. */
export function RollbackNotice({ id }: { readonly id: string }) {
  const application = useDefinition(id).data?.application;
  if (application === undefined) return null;
  return (
    <p className="notice">
      This service is part of an application. To return all its services and jobs to the same release, roll
      back <ApplicationLink id={application} /> instead.
    </p>
  );
}

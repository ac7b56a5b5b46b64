// The tabs of a service's or job's page.
import { lazy, type ReactNode, Suspense } from "react";
import { Link } from "../components/link.tsx";
import { Loading } from "../components/status.tsx";
import { useUiLocation } from "../navigation.ts";
import { isRecording } from "../recording.ts";

const MergedLogs = lazy(async () => ({ default: (await import("./merged-logs.tsx")).MergedLogs }));

/** @param id a job ID, or a service ID, which starts with a slash @param children the Overview tab */
export function WorkloadTabs({ id, children }: { readonly id: string; readonly children: ReactNode }) {
  const { page, query } = useUiLocation();
  const isLogs = query.show === "logs";
  return (
    <>
      <nav aria-label={id.startsWith("/") ? "Service" : "Job"} className="tabs">
        <Link page={page} isCurrent={!isLogs}>
          Overview
        </Link>
        <Link page={page} query={{ show: "logs" }} isCurrent={isLogs}>
          Logs
        </Link>
      </nav>
      {isLogs && isRecording() ? (
        <p className="empty">The output of tasks stays on the agents, so a recording does not have it.</p>
      ) : isLogs ? (
        <Suspense fallback={<Loading error={null} />}>
          <MergedLogs key={id} id={id} />
        </Suspense>
      ) : (
        children
      )}
    </>
  );
}

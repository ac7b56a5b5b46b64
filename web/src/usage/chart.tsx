// The usage card of the overview and of the details pages. Its code and the chart library are loaded on demand.
import { lazy, Suspense } from "react";
import { Loading } from "../components/status.tsx";
import { isRecording } from "../recording.ts";
import type { UsageScope } from "./use-usage.ts";
import "./usage.css";

const UsageCard = lazy(async () => ({ default: (await import("./card.tsx")).UsageCard }));

export interface UsageChartProps {
  readonly scope?: UsageScope;
  /** When the subject started. The initial window is no longer than needed to show its life. */
  readonly sinceMs?: number;
  readonly hasEnded?: boolean;
}

export function UsageChart(props: UsageChartProps) {
  // Usage samples stay on the agents.
  if (isRecording()) return null;
  return (
    <article className="wide usage">
      <Suspense fallback={<Loading error={null} />}>
        <UsageCard {...props} />
      </Suspense>
    </article>
  );
}

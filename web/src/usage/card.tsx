// The content of the usage card: the charts, and the workloads that used the most CPU.
import { useState } from "react";
import { Link } from "../components/link.tsx";
import { useUiLocation } from "../navigation.ts";
import { wallTimeOf } from "../wall-time.ts";
import type { UsageChartProps } from "./chart.tsx";
import { Charts, formatCpus } from "./charts.tsx";
import { ConsumerLink } from "./consumers.tsx";
import { useUsage } from "./use-usage.ts";
import { WINDOW_DEFAULT, WindowSelect, windowCovering } from "./window-select.tsx";

const HOUR_MS = 3_600_000;
const CONSUMERS_SHOWN = 3;

export function UsageCard({ scope = {}, sinceMs = 0, hasEnded = false }: UsageChartProps) {
  const ageMs = (wallTimeOf(useUiLocation().at) ?? Date.now()) - sinceMs;
  const [selected, setWindow] = useState<string | null>(null);
  const window = selected ?? (hasEnded || ageMs < HOUR_MS ? windowCovering(ageMs) : WINDOW_DEFAULT);
  const { usage, error } = useUsage(scope, window);
  const hasManyWorkloads = (scope.service ?? scope.job ?? scope.task) === undefined;
  return (
    <>
      <header>
        <h2>Resource usage</h2>
        <WindowSelect value={window} onChange={setWindow} />
      </header>
      <Charts usage={usage} error={error} />
      {hasManyWorkloads && (
        <p className="usage-top">
          {usage !== null && usage.consumers.length > 0 && (
            <span className="muted">Most CPU on average:</span>
          )}
          {usage?.consumers.slice(0, CONSUMERS_SHOWN).map((consumer) => (
            <span key={`${consumer.frameworkId} ${consumer.namespace} ${consumer.name}`}>
              <ConsumerLink consumer={consumer} /> {formatCpus(consumer.cpusUsed)}
            </span>
          ))}
          <Link page="usage" query={{ ...scope, window }}>
            View top consumers
          </Link>
        </p>
      )}
    </>
  );
}

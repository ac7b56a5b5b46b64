// The Usage page: allocated and used CPU and memory over time, the top consumers, and the allocated hours.
import { useView } from "../api/history.ts";
import { Link } from "../components/link.tsx";
import { navigateTo, useUiLocation } from "../navigation.ts";
import { Charts } from "./charts.tsx";
import { Consumers } from "./consumers.tsx";
import { AllocatedHours } from "./hours.tsx";
import { useUsage } from "./use-usage.ts";
import { WINDOW_DEFAULT, WindowSelect } from "./window-select.tsx";
import "./usage.css";

export function UsagePage() {
  const uiLocation = useUiLocation();
  const { namespace, query } = uiLocation;
  const { window = WINDOW_DEFAULT, agent = "" } = query;
  const { usage, error } = useUsage({ agent }, window);
  return (
    <section>
      <header className="page-header">
        <h1>Usage</h1>
        {namespace !== "" && <span className="muted">Namespace {namespace}</span>}
        {agent !== "" && <AgentFilter id={agent} window={window} />}
        <span className="actions">
          <WindowSelect
            value={window}
            onChange={(value) =>
              navigateTo({ ...uiLocation, query: { ...query, window: value } }, { replace: true })
            }
          />
        </span>
      </header>
      <article className="usage">
        <Charts usage={usage} error={error} />
      </article>
      {usage !== null && usage.consumers.length > 0 && <Consumers usage={usage} />}
      {agent === "" && <AllocatedHours />}
    </section>
  );
}

function AgentFilter({ id, window }: { readonly id: string; readonly window: string }) {
  const page = `agents/${encodeURIComponent(id)}` as const;
  const { data } = useView(page);
  return (
    <>
      <Link page={page}>Agent {data?.name ?? data?.host}</Link>
      <Link page="usage" query={{ window }} className="chip">
        Show all agents
      </Link>
    </>
  );
}

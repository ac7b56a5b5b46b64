// The framework details page: allocation, roles and tasks.

import { TearDownFramework } from "../actions/cluster-actions.tsx";
import { useView } from "../api/history.ts";
import type { View } from "../api/views.ts";
import { Link } from "../components/link.tsx";
import { PropertyList } from "../components/property-list.tsx";
import { ErrorMessage, Loading, StateLabel } from "../components/status.tsx";
import { formatDateTime, formatMemory, formatNumber, formatResource } from "../format.ts";
import { useUiLocation } from "../navigation.ts";
import { isRecording } from "../recording.ts";
import { TaskList } from "./lists.tsx";

type Framework = View<"frameworks/{id}">;

export function FrameworkPage({ id }: { readonly id: string }) {
  const { at } = useUiLocation();
  const { data, error } = useView(`frameworks/${encodeURIComponent(id)}`);
  if (data === null) return <Loading error={error} />;
  return (
    <>
      <section>
        <header className="page-header">
          <h1>{data.name}</h1>
          <StateLabel name={data.state} />
          <span className="actions">
            <Link page={`why/${encodeURIComponent(id)}`} className="button">
              Explain offers
            </Link>
            {at === "" && (
              <TearDownFramework
                id={id}
                name={data.name}
                tasks={data.tasks}
                isAvailable={data.state !== "completed"}
              />
            )}
          </span>
        </header>
        <ErrorMessage error={error} />
        <div className="cards">
          <Allocation framework={data} />
          <Details framework={data} />
        </div>
      </section>
      <TaskList title="Tasks" fixedFilters={{ frameworkId: id }} />
    </>
  );
}

function Allocation({ framework }: { readonly framework: Framework }) {
  const { tasks, ended, cpus, mem, offers, standing } = framework;
  const roles = standing.map(({ role, isSuppressed }) => (
    <Link key={role} page="roles" query={{ search: role }} className="chip">
      {role}
      {isSuppressed && " (suppressed)"}
    </Link>
  ));
  return (
    <article>
      <h2>Allocation</h2>
      <PropertyList
        items={[
          ["Tasks", `${formatNumber(tasks)} active, ${formatNumber(ended)} completed`],
          ["Resources", `${formatResource("cpus", cpus)}, ${formatMemory(mem)}`],
          ["Offers", `${formatNumber(offers)} outstanding`],
          ["Roles", roles],
        ]}
      />
    </article>
  );
}

/** Shows the FrameworkInfo from the subscription. */
function Details({ framework }: { readonly framework: Framework }) {
  const { id, registeredAt, user, principal, page } = framework;
  // The framework supplies this URL, so other schemes, such as `javascript:`, are not linked.
  // Browsers may connect to a link's host before a click, so a recorded address is not linked either.
  const webUiLink = isRecording()
    ? (page ?? false)
    : page !== null &&
      /^https?:\/\//.test(page) && (
        <a key="page" href={page} rel="noreferrer">
          {page}
        </a>
      );
  return (
    <article>
      <h2>Details</h2>
      <PropertyList
        items={[
          ["ID", <code key="id">{id}</code>],
          ["Subscribed", formatDateTime(registeredAt)],
          ["User", user],
          ...(principal === null ? [] : [["Principal", principal] as const]),
          ...(webUiLink === false ? [] : [["Web UI", webUiLink] as const]),
        ]}
      />
    </article>
  );
}

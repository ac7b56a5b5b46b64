// The namespaces page: each namespace's quota, limits, usage, members and workload policy.

import type { FormEvent } from "react";
import { formatMember, type MemberRole } from "../../../src/access/namespaces.ts";
import type { NamespaceInfo } from "../../../src/contract/namespace-listing.ts";
import { Action } from "../actions/action.tsx";
import { useChange } from "../api/change.ts";
import { useIdentity } from "../api/identity.ts";
import { usePolled } from "../api/polled.ts";
import { callLeader } from "../api/routes.ts";
import { Link } from "../components/link.tsx";
import { PropertyList } from "../components/property-list.tsx";
import { ErrorMessage, Loading } from "../components/status.tsx";
import { useUiLocation } from "../navigation.ts";
import { isRecording } from "../recording.ts";
import { UsageChart } from "../usage/chart.tsx";
import { NamespaceLimits, NamespaceQuota } from "./namespace-limits.tsx";

type Rule = boolean | string | readonly string[];

const REFRESH_MS = 5_000;
/** Each chart is a query to agents. With more namespaces, only the selected one has a chart. */
const CHARTS_MAX = 4;

export function NamespacesPage() {
  const { at, namespace: selected } = useUiLocation();
  const { data, error } = usePolled("namespaces", () => callLeader("GET /tepui/v1/namespaces"), REFRESH_MS);
  return (
    <section>
      <h1>Namespaces</h1>
      <p className="intro">
        A namespace is a top-level role with its services, jobs, members and workload policy.
        {at !== "" &&
          ` Members and policies are shown as they are ${isRecording() ? "at the end of the recording" : "now"}.`}
      </p>
      {data === undefined && <Loading error={error?.message ?? null} />}
      {data?.namespaces.length === 0 && (
        <p className="empty">
          No namespaces. A cluster admin creates one with <code>tepui namespace create</code>.
        </p>
      )}
      {data?.namespaces
        .filter(({ name }) => selected === "" || name === selected)
        .map((namespace) => (
          <NamespaceCards
            key={namespace.name}
            namespace={namespace}
            hasChart={data.namespaces.length <= CHARTS_MAX || namespace.name === selected}
          />
        ))}
    </section>
  );
}

function NamespaceCards({
  namespace,
  hasChart,
}: {
  readonly namespace: NamespaceInfo;
  readonly hasChart: boolean;
}) {
  const { name } = namespace;
  const { max: _max, maxPriority, unixUsers = [], timeLimits = {}, ...rules } = namespace.policy;
  return (
    <section className="cards namespace" aria-label={name}>
      <article className="role wide">
        <header>
          <h2>{name}</h2>
          {!hasChart && (
            <Link page="usage" query={{ namespace: name }}>
              View usage
            </Link>
          )}
        </header>
        <NamespaceQuota name={name} />
      </article>
      <NamespaceLimits namespace={namespace} />
      {hasChart && <UsageChart scope={{ namespace: name }} />}
      <Members namespace={namespace} />
      <article>
        <h2>Workload policy</h2>
        <PropertyList
          items={Object.entries<Rule>({
            ...rules,
            ...(maxPriority != null && { maxPriority: `${maxPriority}` }),
            ...(unixUsers.length > 0 && {
              unixUsers: unixUsers.map(({ principal, user }) => `${principal} as ${user}`),
            }),
            ...(timeLimits.defaultSeconds !== undefined && {
              defaultTimeLimit: `${timeLimits.defaultSeconds} s`,
            }),
            ...(timeLimits.maxSeconds !== undefined && { maxTimeLimit: `${timeLimits.maxSeconds} s` }),
          }).map(([rule, value]) => [ruleName(rule), formatRule(value)])}
        />
      </article>
    </section>
  );
}

/** Turns `hostMounts` into `host-mounts`, as in `--allow`. */
function ruleName(field: string): string {
  return field.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
}

function formatRule(value: Rule): string {
  if (typeof value === "boolean") return value ? "allowed" : "denied";
  return typeof value === "string" ? value : value.join(", ") || "none";
}

interface RemoveMemberProps {
  readonly namespace: string;
  readonly member: NamespaceInfo["members"][number];
}

function RemoveMember({ namespace, member }: RemoveMemberProps) {
  const name = member.principal ?? formatMember(member);
  const remove = async (): Promise<string> => {
    await callLeader("DELETE /tepui/v1/namespaces/{name}/members/{member+}", {
      params: { name: namespace, member: formatMember(member) },
    });
    return `Removed ${name}.`;
  };
  return (
    <Action
      title="Remove"
      label={`Remove ${name}`}
      heading={`Remove ${name} from ${namespace}?`}
      permissions={[]}
      isDangerous
      run={remove}
    >
      <p>The member loses access to the namespace at once. Their workloads keep running.</p>
      {member.kind === "token" && (
        <p className="notice">
          If the token <code>{member.name}</code> was created for this namespace, this revokes it. That cannot
          be undone.
        </p>
      )}
    </Action>
  );
}

function Members({ namespace: { name, members = [], yourRole } }: { readonly namespace: NamespaceInfo }) {
  const clusterRole = useIdentity()?.role;
  const canManage =
    !isRecording() && (yourRole === "admin" || clusterRole === "admin" || clusterRole === null);
  const change = useChange(async (form: HTMLFormElement) => {
    const { member, role } = Object.fromEntries(new FormData(form));
    await callLeader("PUT /tepui/v1/namespaces/{name}/members/{member+}", {
      params: { name, member: String(member).trim() },
      body: { role: role as MemberRole },
    });
    form.reset();
  });
  const add = (event: FormEvent<HTMLFormElement>): void => {
    event.preventDefault();
    change.send(event.currentTarget);
  };
  return (
    <article>
      <h2>Members</h2>
      {members.length === 0 && <p className="muted">No members.</p>}
      <ul className="plain pending">
        {members.map((each) => {
          const member = formatMember(each);
          const { role, principal } = each;
          return (
            <li key={member}>
              <span>
                {principal ?? member}{" "}
                <span className="muted">
                  {role}
                  {principal !== undefined && `, with the token ${each.name}`}
                </span>
              </span>
              {canManage && <RemoveMember namespace={name} member={each} />}
            </li>
          );
        })}
      </ul>
      {canManage && (
        <form className="inline-form" onSubmit={add}>
          <label>
            Member
            <input name="member" required placeholder="kim or group:NAME" />
          </label>
          <label>
            Role
            <select name="role" defaultValue="developer">
              <option>viewer</option>
              <option>developer</option>
              <option>admin</option>
            </select>
          </label>
          <button type="submit" disabled={change.isPending}>
            Add member
          </button>
        </form>
      )}
      <ErrorMessage error={change.problem} />
    </article>
  );
}

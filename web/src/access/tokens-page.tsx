// Lists, creates and revokes tokens: all for the cluster's admins, and a namespace's for its admins.
import { type FormEvent, useState } from "react";
import { Action } from "../actions/action.tsx";
import { useChange } from "../api/change.ts";
import { useIsAllowed } from "../api/identity.ts";
import { usePolled } from "../api/polled.ts";
import { callLeader, type Output } from "../api/routes.ts";
import { ErrorMessage, Loading } from "../components/status.tsx";
import { type Column, LocalTable } from "../components/table.tsx";
import { formatDateTime, formatDuration, formatTimestamp } from "../format.ts";
import { useUiLocation } from "../navigation.ts";
import { NamespaceField, useNamespaceChoices } from "./namespace-field.tsx";

type Token = Readonly<Output<"GET /tepui/v1/tokens">["tokens"][number]>;

const REFRESH_MS = 10_000;
const SECONDS_PER_DAY = 86_400;
/** The first is the default. */
const CLUSTER_ROLES = ["viewer", "member", "framework", "agent", "operator", "admin"];
const MEMBER_ROLES = ["developer", "viewer", "admin"];

const COLUMNS: readonly Column<Token>[] = [
  { field: "principal", title: "Name", width: 1.5, render: ({ principal }) => principal },
  { field: "id", title: "ID", isOptional: true, render: ({ id }) => <code>{id}</code> },
  { field: "namespace", title: "Namespace", isOptional: true, render: ({ namespace = "–" }) => namespace },
  { field: "role", title: "Role", render: ({ role }) => role ?? "unrestricted" },
  {
    field: "createdBy",
    title: "Created by",
    width: 1.2,
    isOptional: true,
    render: ({ createdBy = "–" }) => createdBy,
  },
  {
    field: "createdAt",
    title: "Created",
    width: 1.5,
    isOptional: true,
    render: ({ createdAt }) => <time title={formatDateTime(createdAt)}>{formatTimestamp(createdAt)}</time>,
  },
  {
    field: "expiresInMs",
    title: "Expires",
    isOptional: true,
    render: ({ expiresInMs }) => (expiresInMs === null ? "never" : `in ${formatDuration(expiresInMs)}`),
  },
  { field: "", title: "Actions", render: (token) => <RevokeToken token={token} /> },
];

export function TokensPage() {
  const { at, namespace } = useUiLocation();
  const isAllowedEverywhere = useIsAllowed([["create", "token"]]);
  const choices = useNamespaceChoices(isAllowedEverywhere === true, ["admin"]);
  const isAllowed = isAllowedEverywhere === true || choices.length > 0;
  const { data, error } = usePolled(
    "tokens",
    () => callLeader("GET /tepui/v1/tokens"),
    REFRESH_MS,
    isAllowed,
  );
  if (isAllowedEverywhere === undefined) return <Loading error={null} />;
  const rows = (isAllowed ? data?.tokens : [])
    ?.filter((token) => namespace === "" || token.namespace === namespace)
    .map((token) => ({ ...token, role: token.memberRole ?? token.role }));
  return (
    <>
      {at !== "" && <p className="notice">Tokens are shown as they are now.</p>}
      <LocalTable
        title="Tokens"
        columns={COLUMNS}
        rows={rows}
        error={error?.message ?? null}
        rowKey={({ id }) => id}
        sort="principal"
        emptyMessage={
          isAllowed ? "No tokens." : "Only the admins of a namespace or of the cluster manage tokens."
        }
      />
      {choices.length > 0 && <TokenForm choices={choices} />}
    </>
  );
}

function RevokeToken({ token: { id, principal } }: { readonly token: Token }) {
  const run = async (): Promise<string> => {
    await callLeader("DELETE /tepui/v1/tokens", { query: { id } });
    return "Revoked.";
  };
  // The list has only the tokens that the user may revoke.
  return (
    <Action
      title="Revoke"
      heading={`Revoke the token of ${principal}?`}
      permissions={[]}
      isDangerous
      run={run}
    >
      <p>
        Whoever uses the token <code>{id}</code> loses access, including open streams and shells. This cannot
        be undone.
      </p>
    </Action>
  );
}

function createToken(form: HTMLFormElement, namespace: string) {
  const { principal, role, days } = Object.fromEntries(new FormData(form));
  return callLeader("POST /tepui/v1/tokens", {
    body: {
      principal: String(principal).trim(),
      role: String(role),
      namespace: namespace || null,
      seconds: days === "" ? null : Number(days) * SECONDS_PER_DAY,
    },
  });
}

function TokenForm({ choices }: { readonly choices: readonly string[] }) {
  const [chosen, setChosen] = useState("");
  const namespace = choices.includes(chosen) ? chosen : (choices[0] ?? "");
  const change = useChange((form: HTMLFormElement) => createToken(form, namespace));
  const created = change.result;
  const submit = (event: FormEvent<HTMLFormElement>): void => {
    event.preventDefault();
    change.send(event.currentTarget);
  };
  return (
    <article className="access-form">
      <h2>Create a token</h2>
      <form className="inline-form" onSubmit={submit}>
        <NamespaceField choices={choices} value={namespace} onChange={setChosen} />
        <label>
          Name
          <input
            key={created?.token}
            name="principal"
            required
            placeholder="a person or a program"
            autoCapitalize="none"
          />
        </label>
        <label>
          Role
          <select key={namespace} name="role">
            {(namespace === "" ? CLUSTER_ROLES : MEMBER_ROLES).map((role) => (
              <option key={role}>{role}</option>
            ))}
          </select>
        </label>
        <label className="days">
          Days valid
          <input name="days" type="number" min="1" defaultValue="90" placeholder="no expiry" />
        </label>
        <button type="submit" disabled={change.isPending}>
          Create token
        </button>
      </form>
      <ErrorMessage error={change.problem} />
      {change.isUnknown && (
        <p>If the list has the new token, revoke it and create another one, because it cannot be shown.</p>
      )}
      {created !== undefined && (
        <p className="notice new-token" role="status">
          Copy the token of {created.principal} now. It is not shown again.
          <code>{created.token}</code>
        </p>
      )}
    </article>
  );
}

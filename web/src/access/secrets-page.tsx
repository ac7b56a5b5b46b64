// Lists, sets and deletes secrets. No API returns their values.

import { useMutation, useQuery } from "@tanstack/react-query";
import { type FormEvent, useState } from "react";
import { Action } from "../actions/action.tsx";
import { useHistoryQuery } from "../api/history.ts";
import { useIsAllowed, useIsMember } from "../api/identity.ts";
import { proxyRequest } from "../api/proxy.ts";
import { queryClient } from "../api/query-client.ts";
import { ErrorMessage } from "../components/status.tsx";
import { type Column, LocalTable } from "../components/table.tsx";
import { formatTimestamp } from "../format.ts";
import { useUiLocation } from "../navigation.ts";
import { NamespaceField, useNamespaceChoices } from "./namespace-field.tsx";

interface SecretHistory {
  readonly name: string;
  readonly setAt?: number | null;
  readonly setBy?: string | null;
  readonly usedBy?: readonly string[];
}

type Secret = SecretHistory & { readonly version: number };

const PATH = "services/v2/secrets";
const QUERY_KEY = ["secrets"];
const REFRESH_MS = 10_000;

const COLUMNS: readonly Column<Secret>[] = [
  { field: "name", title: "Secret", width: 3, render: ({ name }) => name },
  { field: "version", title: "Version", isNumber: true, render: ({ version }) => version },
  {
    field: "setAt",
    title: "Changed",
    width: 2,
    isOptional: true,
    render: ({ setAt }) => setAt && formatTimestamp(setAt),
  },
  { field: "setBy", title: "By", width: 2, isOptional: true, render: ({ setBy }) => setBy },
  {
    field: "usedBy",
    title: "Used by",
    width: 3,
    isOptional: true,
    render: ({ usedBy = [] }) => <span title={usedBy.join(", ")}>{usedBy.join(", ")}</span>,
  },
  { field: "", title: "Actions", render: ({ name }) => <DeleteSecret name={name} /> },
];

export function SecretsPage() {
  const { at, namespace } = useUiLocation();
  const isMember = useIsMember();
  const isAllowedEverywhere = useIsAllowed([["change", "service", "/"]], !isMember) === true;
  const choices = useNamespaceChoices(isAllowedEverywhere, ["developer", "admin"]);
  const { data, error } = useQuery({
    queryKey: QUERY_KEY,
    queryFn: () => proxyRequest<{ secrets: readonly Secret[] }>(PATH),
    refetchInterval: REFRESH_MS,
  });
  const history = useHistoryQuery<{ secrets: readonly SecretHistory[] }>("secrets", {}, true).data;
  const byName = new Map(history?.secrets.map((each) => [each.name, each]));
  const secrets = data?.secrets.map((each) => ({ ...byName.get(each.name), ...each }));
  return (
    <>
      {at !== "" && <p className="notice">Secrets are shown as they are now.</p>}
      <LocalTable
        title="Secrets"
        columns={COLUMNS}
        rows={secrets?.filter(({ name }) => namespace === "" || name.startsWith(`${namespace}/`))}
        error={error?.message ?? null}
        rowKey={({ name }) => name}
        sort="name"
        emptyMessage={
          isMember && choices.length === 0
            ? "Only a namespace's developers and admins see its secrets."
            : "No secrets."
        }
      />
      {choices.length > 0 && <SecretForm choices={choices} existing={data?.secrets ?? []} />}
    </>
  );
}

/** Sets a secret; without a value, deletes it. */
async function changeSecret(name: string, value?: string): Promise<void> {
  // As one segment, so that URL parsers do not resolve `..` in it.
  const path = `${PATH}/${encodeURIComponent(`/${name}`)}`;
  await (value === undefined ? proxyRequest(path, "DELETE") : proxyRequest(path, "PUT", { value }));
  await queryClient.invalidateQueries({ queryKey: QUERY_KEY });
}

function DeleteSecret({ name }: { readonly name: string }) {
  // A member may change every secret that it sees.
  const permissions = useIsMember() ? [] : [["change", "service", `/${name}`]];
  const run = () => changeSecret(name).then(() => "Deleted.");
  return (
    <Action
      title="Delete"
      heading={`Delete the secret ${name}?`}
      permissions={permissions}
      isDangerous
      run={run}
    >
      <p>Its value cannot be recovered. Running tasks keep it, and new tasks that use it fail.</p>
    </Action>
  );
}

function qualify(namespace: string, typed: string): string {
  const name = typed.trim().replace(/^\/+/, "");
  return namespace === "" || name.startsWith(`${namespace}/`) ? name : `${namespace}/${name}`;
}

interface SecretFormProps {
  readonly choices: readonly string[];
  readonly existing: readonly Secret[];
}

function SecretForm({ choices, existing }: SecretFormProps) {
  const [chosen, setChosen] = useState("");
  const [typed, setTyped] = useState("");
  const namespace = choices.includes(chosen) ? chosen : (choices[0] ?? "");
  const name = qualify(namespace, typed);
  const { mutate, data, error, isPending } = useMutation({
    mutationFn: async (form: HTMLFormElement) => {
      const field = form.elements.namedItem("value") as HTMLTextAreaElement;
      await changeSecret(name, field.value.replace(/\n$/, ""));
      field.value = "";
      setTyped("");
      return `Secret ${name} is set. Running tasks keep their value until they are restarted.`;
    },
  });
  const submit = (event: FormEvent<HTMLFormElement>): void => {
    event.preventDefault();
    mutate(event.currentTarget);
  };
  return (
    <article className="access-form">
      <h2>Set a secret</h2>
      <form className="inline-form" onSubmit={submit}>
        <NamespaceField choices={choices} value={namespace} onChange={setChosen} />
        <label>
          Name
          <input
            required
            placeholder="db-password"
            autoCapitalize="none"
            value={typed}
            onChange={({ target }) => setTyped(target.value)}
          />
        </label>
        <label className="secret-value">
          Value
          <textarea name="value" required autoComplete="off" autoCapitalize="none" spellCheck={false} />
        </label>
        <button type="submit" disabled={isPending}>
          {existing.some((each) => each.name === name) ? "Replace secret" : "Set secret"}
        </button>
      </form>
      <ErrorMessage error={error?.message ?? null} />
      <p className="muted" role="status">
        {data ?? "The value is stored encrypted, and is never shown again."}
      </p>
    </article>
  );
}

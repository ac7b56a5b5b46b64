// Lists, sets, rolls out and deletes secrets. No API returns their values.

import { type FormEvent, useState } from "react";
import {
  DESTROYED_VALUES_REMAIN,
  destroyedText,
  nameOf,
  namesOf,
  setText,
  usersText,
} from "../../../src/contract/calls/secret-texts.ts";
import type { DestroyedVersions, SecretRollout, SecretView } from "../../../src/contract/calls/secrets.ts";
import { Action } from "../actions/action.tsx";
import { useChange } from "../api/change.ts";
import { useHistoryQuery } from "../api/history.ts";
import { useIsAllowed, useIsMember } from "../api/identity.ts";
import { usePolled } from "../api/polled.ts";
import { proxyRequest } from "../api/proxy.ts";
import type { View } from "../api/views.ts";
import { ErrorMessage } from "../components/status.tsx";
import { type Column, LocalTable } from "../components/table.tsx";
import { formatTimestamp } from "../format.ts";
import { useUiLocation } from "../navigation.ts";
import { NamespaceField, useNamespaceChoices } from "./namespace-field.tsx";

type SecretHistory = Partial<Pick<View<"secrets">["secrets"][number], "setAt" | "setBy">>;

type Secret = SecretHistory & SecretView;

const PATH = "services/v2/secrets";
const REFRESH_MS = 10_000;

const COLUMNS: readonly Column<Secret>[] = [
  { field: "name", title: "Secret", width: 3, render: ({ name }) => name },
  { field: "version", title: "Version", isNumber: true, render: ({ version }) => version },
  {
    field: "oldVersions",
    title: "Older versions",
    width: 2,
    isOptional: true,
    render: ({ oldVersions }) => oldVersions?.join(", "),
  },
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
    render: ({ usedBy = [] }) => <span title={usersText(usedBy)}>{usersText(usedBy)}</span>,
  },
  { field: "", title: "Actions", width: 3, render: (secret) => <SecretActions secret={secret} /> },
];

export function SecretsPage() {
  const { at, namespace } = useUiLocation();
  const isMember = useIsMember();
  const isAllowedEverywhere = useIsAllowed([["change", "service", "/"]], !isMember) === true;
  const choices = useNamespaceChoices(isAllowedEverywhere, ["developer", "admin"]);
  const { data, error } = usePolled(PATH, () => proxyRequest(PATH), REFRESH_MS);
  const history = useHistoryQuery("secrets", {}, true).data;
  const byName = new Map(history?.secrets.map((each) => [each.name, each]));
  const secrets = data?.secrets.map((each) => ({ ...byName.get(each.name), usedBy: [], ...each }));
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

function send<Body>(
  method: "PUT" | "POST" | "DELETE",
  route: string,
  name: string,
  body?: object,
): Promise<Body> {
  // As one segment, so that URL parsers do not resolve `..` in it.
  return proxyRequest<Body>(`services/v2/${route}/${encodeURIComponent(`/${name}`)}`, method, body);
}

async function rollOut(name: string): Promise<string> {
  const { updated, refused } = await send<SecretRollout>("POST", "secret-rollouts", name);
  const started = updated.length === 0 ? "" : `The rollout to ${namesOf(updated)} has started. `;
  if (refused.length === 0) return started || "Nothing has an older value.";
  throw new Error(
    started + refused.map((each) => `${nameOf(each)} keeps its value: ${each.message}`).join("; "),
  );
}

function SecretActions({ secret: { name, oldVersions = [], usedBy = [] } }: { readonly secret: Secret }) {
  // A member may change every secret that it sees.
  const permissions = useIsMember() ? [] : [["change", "service", `/${name}`]];
  const outdated = usedBy.filter(({ isOutdated }) => isOutdated);
  const destroy = async () =>
    destroyedText(await send<DestroyedVersions>("DELETE", "secret-versions", name)).join(" ");
  return (
    <>
      <Action
        title="Roll out"
        heading={`Roll out the secret ${name}?`}
        permissions={permissions}
        isAvailable={outdated.length > 0}
        run={() => rollOut(name)}
      >
        <p>
          The services restart with the current value, and the jobs use it from their next run:{" "}
          {namesOf(outdated)}.
        </p>
      </Action>
      <Action
        title="Destroy older"
        heading={`Destroy the older values of ${name}?`}
        permissions={permissions}
        isDangerous
        isAvailable={oldVersions.length > 0}
        run={destroy}
      >
        <p>
          No rollback can restore them. Running tasks keep their value, and new tasks get the current one.
        </p>
        <p>{DESTROYED_VALUES_REMAIN}</p>
      </Action>
      <Action
        title="Delete"
        heading={`Delete the secret ${name}?`}
        permissions={permissions}
        isDangerous
        run={() => send("DELETE", "secrets", name).then(() => "Deleted.")}
      >
        <p>Its values cannot be recovered. Running tasks keep theirs, and new tasks that use it fail.</p>
      </Action>
    </>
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
  const change = useChange(async (form: HTMLFormElement) => {
    const field = form.elements.namedItem("value") as HTMLTextAreaElement;
    const secret = await send<SecretView>("PUT", "secrets", name, {
      value: field.value.replace(/\n$/, ""),
    });
    field.value = "";
    setTyped("");
    return setText(secret);
  });
  const submit = (event: FormEvent<HTMLFormElement>): void => {
    event.preventDefault();
    change.send(event.currentTarget);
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
        <button type="submit" disabled={change.isPending}>
          {existing.some((each) => each.name === name) ? "Replace secret" : "Set secret"}
        </button>
      </form>
      <ErrorMessage error={change.problem} />
      <p className="muted" role="status">
        {change.result ?? "The value is stored encrypted, and is never shown again."}
      </p>
    </article>
  );
}

// The field that chooses the namespace of a new secret or token.
import { useView } from "../api/history.ts";
import { useIdentity } from "../api/identity.ts";
import { useUiLocation } from "../navigation.ts";

/**
 * The namespaces in which the user may create something, where "" stands for none.
 * @param isAllowedEverywhere whether the user has the right in the whole cluster
 * @param roles the roles of members who have it
 */
export function useNamespaceChoices(
  isAllowedEverywhere: boolean,
  roles: readonly string[],
): readonly string[] {
  const { namespace: selected } = useUiLocation();
  const { memberships = [] } = useIdentity() ?? {};
  const { names = [] } = useView("namespaces", { namespace: "" }).data ?? {};
  const own = memberships.filter(({ role }) => roles.includes(role)).map(({ namespace }) => namespace);
  const choices = isAllowedEverywhere ? ["", ...names] : own;
  return selected === "" ? choices : choices.filter((name) => name === selected);
}

interface NamespaceFieldProps {
  readonly choices: readonly string[];
  readonly value: string;
  readonly onChange: (namespace: string) => void;
}

export function NamespaceField({ choices, value, onChange }: NamespaceFieldProps) {
  return (
    <label>
      Namespace
      <select value={value} onChange={({ target }) => onChange(target.value)}>
        {choices.map((name) => (
          <option key={name} value={name}>
            {name || "(none)"}
          </option>
        ))}
      </select>
    </label>
  );
}

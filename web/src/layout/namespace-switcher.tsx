// Narrows all pages to one namespace.
import { useView } from "../api/history.ts";
import { navigateTo, useUiLocation } from "../navigation.ts";

export function NamespaceSwitcher() {
  const { page, at, namespace, query } = useUiLocation();
  const { names = [] } = useView("namespaces", { namespace: "" }).data ?? {};
  // The selected namespace may not exist at this point in time.
  const options = namespace === "" || names.includes(namespace) ? names : [...names, namespace];
  if (options.length === 0) return null;
  const select = (selected: string): void => {
    const [list = "", id] = page.split("/");
    // The object of a details page may be in another namespace, so its list opens instead.
    const isKept = id === undefined || selected === "" || list === "agents";
    navigateTo({
      page: isKept ? page : list,
      at,
      namespace: selected,
      query: isKept ? { ...query, page: "" } : {},
    });
  };
  return (
    <select
      className={namespace === "" ? "namespace-switcher" : "namespace-switcher selected"}
      aria-label="Selected namespace"
      value={namespace}
      onChange={({ target }) => select(target.value)}
    >
      <option value="">All namespaces</option>
      {options.map((name) => (
        <option key={name}>{name}</option>
      ))}
    </select>
  );
}

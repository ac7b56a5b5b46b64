// Reads one row of a list, for a details page.
import { useList } from "../api/history.ts";
import type { ListPath } from "../api/views.ts";

export function useRow<Path extends ListPath>(path: Path, filter: Readonly<Record<string, string>>) {
  const { data, error } = useList(path, filter);
  const [row = null] = data?.rows ?? [];
  return { row, error: data !== null && row === null ? "Not found at this point in time" : error };
}

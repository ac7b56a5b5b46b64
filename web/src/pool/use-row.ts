// Reads one row of a list, for a details page.
import { useView } from "../api/history.ts";

export function useRow<Row>(path: string, filter: Readonly<Record<string, string>>) {
  const { data, error } = useView<{ rows: readonly Row[] }>(path, filter);
  const [row = null] = data?.rows ?? [];
  return { row, error: data !== null && row === null ? "Not found at this point in time" : error };
}

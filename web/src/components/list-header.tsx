// The header of a list: title, row count, filter chips and search field.
import type { ReactNode } from "react";
import { formatNumber } from "../format.ts";

interface ListHeaderProps {
  readonly title: string;
  /** The list is a section of a details page. */
  readonly isSection?: boolean;
  /** Null while loading; omitted for lists without a count. */
  readonly total?: number | null;
  /** The accessible name of the search field. */
  readonly label: string;
  readonly placeholder?: string;
  readonly search: string;
  readonly onSearch: (search: string) => void;
  readonly action?: ReactNode;
  /** Filter chips. */
  readonly children?: ReactNode;
}

export function ListHeader(props: ListHeaderProps) {
  const { title, total, label, placeholder = "Filter", search, onSearch, children } = props;
  return (
    <header className="list-header">
      {props.isSection ? <h2>{title}</h2> : <h1>{title}</h1>}
      {total !== undefined && <span className="count">{total === null ? "" : formatNumber(total)}</span>}
      {children}
      <input
        type="search"
        aria-label={label}
        placeholder={placeholder}
        value={search}
        onChange={(event) => onSearch(event.target.value)}
      />
      {props.action}
    </header>
  );
}

interface ChipProps {
  /** The accessible name of the "×" on an active filter; omitted for a suggested filter. */
  readonly removeLabel?: string | undefined;
  readonly onClick: () => void;
  readonly children: ReactNode;
}

export function Chip({ removeLabel, onClick, children }: ChipProps) {
  return (
    <button type="button" className={removeLabel === undefined ? "chip suggested" : "chip"} onClick={onClick}>
      {children}
      {removeLabel !== undefined && (
        <>
          {" "}
          <span aria-hidden="true">×</span>
          <span className="visually-hidden">, {removeLabel}</span>
        </>
      )}
    </button>
  );
}

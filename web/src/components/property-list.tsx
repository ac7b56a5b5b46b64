// A two-column list of names and values.
import type { ReactNode } from "react";

export function PropertyList({ items }: { readonly items: readonly (readonly [string, ReactNode])[] }) {
  return (
    <dl>
      {items.map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

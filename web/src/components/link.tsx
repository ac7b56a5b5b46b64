// A link to another page that keeps the selected point in time.
import type { ReactNode } from "react";
import { Link as RouterLink } from "wouter";
import { toUrl, useUiLocation } from "../navigation.ts";

interface LinkProps {
  readonly page: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly className?: string;
  readonly isCurrent?: boolean;
  readonly children: ReactNode;
}

export function Link({ page, query = {}, isCurrent = false, ...props }: LinkProps) {
  const { at } = useUiLocation();
  return (
    <RouterLink href={toUrl({ page, at, query })} aria-current={isCurrent ? "page" : undefined} {...props} />
  );
}

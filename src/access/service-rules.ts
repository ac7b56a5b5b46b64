// ACL rules by path (view_services, change_services), reduced to one principal. Masters send them in this form to the services
// and to agents, which know the paths but not the masters' ACL file.

export interface ServiceRule {
  readonly isAllowed: boolean;
  /** The path patterns from the ACL. Absent if the rule covers all paths. */
  readonly paths?: readonly string[];
  /** Names the rule in an error response. Older masters do not send it. */
  readonly reason?: string;
}

export interface ServiceRules {
  readonly view: readonly ServiceRule[];
  readonly change: readonly ServiceRule[];
}

/** `eng/%` matches everything below `eng`, but not `eng` itself. */
export function covers(value: string, asked: string): boolean {
  return value === asked || (value.endsWith("/%") && asked.startsWith(value.slice(0, -1)));
}

/** The first rule that covers the path decides. */
export function ruleFor(rules: readonly ServiceRule[], path: string): ServiceRule | undefined {
  return rules.find(({ paths }) => paths?.some((value) => covers(value, path)) ?? true);
}

/** A principal that may change a path may also view it, unless a view_services rule says otherwise. */
export function viewRuleFor({ view, change }: ServiceRules, path: string): ServiceRule | undefined {
  const rule = ruleFor(view, path);
  if (rule !== undefined) return rule;
  const changing = ruleFor(change, path);
  return changing?.isAllowed === true ? changing : undefined;
}

/** The job `shop.report` has the path `/shop/report`. */
export function pathOfJob(id: string): string {
  return `/${id.replaceAll(".", "/")}`;
}

/** The secret `shop/db/password` has the path `/shop/db/password`. */
export function pathOfSecret(source: string): string {
  return `/${source.replace(/^\/+/, "")}`;
}

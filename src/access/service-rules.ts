// ACL rules by path (view_services, change_services), reduced to one principal. Masters send them in this form to the services
// and to agents, which know the paths but not the masters' ACL file.

export interface ServiceRule {
  readonly isAllowed: boolean;
  /** The path patterns from the ACL. Absent if the rule covers all paths. */
  readonly paths?: readonly string[];
  /** Names the rule in an error response. */
  readonly reason?: string;
  /** Set if the rule expresses a membership of this namespace rather than an ACL. */
  readonly namespace?: string;
}

export interface ServiceRules {
  readonly view: readonly ServiceRule[];
  readonly change: readonly ServiceRule[];
}

/** `eng/%` matches everything below `eng`, but not `eng` itself. */
export function covers(pattern: string, path: string): boolean {
  return pattern === path || (pattern.endsWith("/%") && path.startsWith(pattern.slice(0, -1)));
}

/** The first rule that covers the path decides. */
export function findRule(rules: readonly ServiceRule[], path: string): ServiceRule | undefined {
  return rules.find(({ paths }) => paths?.some((pattern) => covers(pattern, path)) ?? true);
}

/** A principal that may change a path may also view it, unless a view_services rule says otherwise. */
export function findViewRule({ view, change }: ServiceRules, path: string): ServiceRule | undefined {
  const rule = findRule(view, path);
  if (rule !== undefined) return rule;
  const changeRule = findRule(change, path);
  return changeRule?.isAllowed === true ? changeRule : undefined;
}

/** The secret `shop/db/password` has the path `/shop/db/password`. */
export function pathOfSecret(source: string): string {
  return `/${source.replace(/^\/+/, "")}`;
}

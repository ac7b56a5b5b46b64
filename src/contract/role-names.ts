// Validates role names, with Mesos' rules and error texts.
import { ROLE_CHARACTERS_MAX, ROLE_LEVELS_MAX } from "./limits.ts";

/** Backspace, the ASCII white space, and delete. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: the rule is about these very characters.
const INVALID_CHARACTERS = /[\x08-\x0d\x20\x7f]/;

/** Returns the validation error of a role's path, or null. */
export function validateRole(role: string): string | null {
  if (role === "*") return null;
  if (role.length > ROLE_CHARACTERS_MAX)
    return `Role must not be greater than ${ROLE_CHARACTERS_MAX} characters (ROLE_CHARACTERS_MAX)`;
  if (role.startsWith("/")) return `Role '${role}' cannot start with a slash`;
  if (role.endsWith("/")) return `Role '${role}' cannot end with a slash`;
  const components = role.split("/");
  if (components.length > ROLE_LEVELS_MAX)
    return `Role '${role}' has more than ${ROLE_LEVELS_MAX} components (ROLE_LEVELS_MAX)`;
  for (const component of components) {
    const error = validateComponent(component, role);
    if (error !== null) return error;
  }
  return null;
}

function validateComponent(component: string, role: string): string | null {
  if (component === "") return role === "" ? "Role is empty" : `Role '${role}' has an empty component`;
  if (component === "." || component === ".." || component === "*") {
    return `Role '${role}' cannot have '${component}' as a component`;
  }
  if (component.startsWith("-")) {
    return `Role component '${component}' is invalid because it begins with a dash`;
  }
  return INVALID_CHARACTERS.test(component)
    ? `Role component '${component}' is invalid because it contains backspace or whitespace`
    : null;
}

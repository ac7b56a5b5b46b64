// Re-exports the parts of src/access that the services framework needs to apply the masters' ACLs to its own paths.
export {
  findRule,
  findViewRule,
  pathOfSecret,
  type ServiceRule,
} from "../../access/service-rules.ts";
export { taskUser } from "../../access/task-user.ts";
export { pathOfJob } from "../../kernel/built-in/task-ids.ts";

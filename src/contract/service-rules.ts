// The part of src/access that the services need: they hold the paths that the masters' ACLs are about.
export {
  pathOfJob,
  pathOfSecret,
  ruleFor,
  type ServiceRule,
  viewRuleFor,
} from "../access/service-rules.ts";
export { taskUser } from "../access/task-user.ts";

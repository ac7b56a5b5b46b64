// Refuses the claims and classes that named volumes cannot satisfy, when they are created.
import { validatingPolicy } from "../client/policies.ts";
import type { Manifest } from "../client/types.ts";
import { STORAGE_CLASS } from "./claims.ts";
import { PROVISIONER, UNSUPPORTED_CLAIMS } from "./objects.ts";

const claimsPolicy = denyOnCreation(
  "tepui-claims",
  { apiGroups: [""], resources: ["persistentvolumeclaims"] },
  // A claim that names its volume is not provisioned.
  `object.spec.?storageClassName.orValue("") == "${STORAGE_CLASS}" && object.spec.?volumeName.orValue("") == ""`,
  UNSUPPORTED_CLAIMS.map(({ expression, message }) => ({ expression: `!(${expression})`, message })),
);

const classesPolicy = denyOnCreation(
  "tepui-storage-classes",
  { apiGroups: ["storage.k8s.io"], resources: ["storageclasses"] },
  `object.provisioner == "${PROVISIONER}"`,
  [
    {
      expression: 'object.volumeBindingMode == "WaitForFirstConsumer"',
      message: `${PROVISIONER} needs volumeBindingMode WaitForFirstConsumer, because a volume is on its first pod's agent`,
    },
    {
      expression: "!has(object.parameters) && !has(object.mountOptions)",
      message: `${PROVISIONER} has no parameters and no mountOptions; claims cannot use Ceph volumes`,
    },
  ],
);

export const STORAGE_POLICIES: readonly Manifest[] = [...claimsPolicy, ...classesPolicy];

function denyOnCreation(name: string, rule: object, condition: string, validations: readonly object[]) {
  const policy = {
    matchConstraints: { resourceRules: [{ ...rule, apiVersions: ["v1"], operations: ["CREATE"] }] },
    matchConditions: [{ name: "is-provisioned-by-tepui", expression: condition }],
    validations,
  };
  return validatingPolicy(name, "Deny", policy);
}

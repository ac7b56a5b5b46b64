// The event kinds of namespaces.

import { formatMember } from "../../access/namespaces.ts";
import { describePolicy } from "../../access/policy-rules.ts";
import { type EventKinds, preserveNothing } from "../event-kinds/event-kind.ts";
import {
  changeNamespace,
  confine,
  createNamespace,
  deleteNamespace,
  isSameMember,
  release,
  removeMember,
} from "./evolve.ts";

const COMMON = { since: 9, preserve: preserveNothing };

export const NAMESPACE_EVENTS = {
  NamespaceCreated: {
    ...COMMON,
    evolve: (state, { namespace }) => createNamespace(state, namespace),
    preserve: (cow) => cow.endedWork(),
    effects: ({ namespace }) => [{ to: "policy", namespace: namespace.name }],
    text: ({ namespace }) => `${namespace.name}: ${describePolicy(namespace.policy)}`,
    subjects: ({ namespace }) => [namespace.name, ...namespace.members.map(formatMember)],
  },
  NamespacePolicyChanged: {
    ...COMMON,
    evolve: (state, { name, policy }) => changeNamespace(state, name, () => ({ policy })),
    effects: ({ name }) => [{ to: "policy", namespace: name }],
    text: ({ name, policy }) => `${name}: ${describePolicy(policy)}`,
    subjects: ({ name }) => [name],
  },
  NamespaceDeleted: {
    ...COMMON,
    evolve: (state, { name, remains }) => deleteNamespace(state, name, remains),
    preserve: (cow) => cow.network(),
    effects: ({ name }) => [{ to: "policy", namespace: name }],
    text: ({ name }) => name,
    subjects: ({ name }) => [name],
  },
  NamespaceMemberSet: {
    ...COMMON,
    evolve: (state, { name, member }) =>
      changeNamespace(state, name, ({ members }) => ({
        members: [...members.filter((each) => !isSameMember(each, member)), member],
      })),
    text: ({ name, member }) => `${formatMember(member)} as ${member.role} of ${name}`,
    subjects: ({ name, member }) => [name, formatMember(member), member.role],
  },
  NamespaceMemberRemoved: {
    ...COMMON,
    evolve: (state, { name, member }) => removeMember(state, name, member),
    text: ({ name, member }) => `${formatMember(member)} from ${name}`,
    subjects: ({ name, member }) => [name, formatMember(member)],
  },
  NamespacePrincipalsRecorded: {
    ...COMMON,
    since: 12,
    evolve: (state, { name, principals }) =>
      changeNamespace(state, name, () => ({ formerPrincipals: principals })),
    text: ({ name, principals }) => `${name}: ${principals.join(", ")}`,
  },
  PrincipalsConfined: {
    ...COMMON,
    evolve: (state, { members }) => confine(state, members),
    text: ({ members }) => members.join(", "),
  },
  PrincipalReleased: {
    ...COMMON,
    evolve: (state, { member }) => release(state, member),
    text: ({ member }) => member,
    subjects: ({ member }) => [member],
  },
} satisfies Partial<EventKinds>;

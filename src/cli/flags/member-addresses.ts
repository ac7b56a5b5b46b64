// Parses members and normalizes their addresses to the form in which they are stored and compared.
import { DEFAULT_PORTS, formatAddress, parseAddress } from "../../kernel/address.ts";
import { asId, type MemberId } from "../../kernel/ids.ts";

/** @throws Error if a member is malformed or an id is repeated */
export function parseMembers(
  parts: readonly string[],
): readonly { id: MemberId; raftAddress: string; apiAddress: string }[] {
  const members = parts.map((part) => {
    const [, name, raft, api] = /^([^=,;]+)=([^,]+),([^,]+)$/.exec(part) ?? [];
    if (name === undefined || raft === undefined || api === undefined) {
      throw new Error(`--member "${part}" is not of the form name=host:raft-port,host:api-port`);
    }
    return { id: asId<MemberId>(name.trim()), ...parseMemberAddresses(raft, api) };
  });
  const duplicate = members.find(({ id }, i) => members.findIndex((other) => other.id === id) < i);
  if (duplicate !== undefined) throw new Error(`--member ${duplicate.id} is given more than once`);
  return members;
}

/** Normalizes a member's addresses. @throws Error if one is invalid */
export function parseMemberAddresses(
  raft: string,
  api: string,
): { readonly raftAddress: string; readonly apiAddress: string } {
  const [raftAddress, apiAddress] = [
    parseAddress(raft, DEFAULT_PORTS.raft),
    parseAddress(api, DEFAULT_PORTS.api),
  ];
  if (!raftAddress.ok) throw new Error(`Raft address ${raftAddress.error}`);
  if (!apiAddress.ok) throw new Error(`API address ${apiAddress.error}`);
  return { raftAddress: formatAddress(raftAddress.value), apiAddress: formatAddress(apiAddress.value) };
}

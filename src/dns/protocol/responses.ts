// Builds the responses of a DNS server that is authoritative for one domain (RFC 1034, 1035, 2308, 6891).
import {
  type Answer,
  AUTHORITATIVE_ANSWER,
  encode,
  type OptAnswer,
  type Packet,
  type Question,
  RECURSION_AVAILABLE,
  RECURSION_DESIRED,
  TRUNCATED_RESPONSE,
} from "dns-packet";
import { VIP_DOMAIN } from "../../contract/cluster-network.ts";
import {
  ADDITIONAL_RECORDS_MAX,
  TCP_MESSAGE_BYTES_MAX,
  UDP_ANSWER_BYTES_DEFAULT,
  UDP_ANSWER_BYTES_MAX,
} from "../limits.ts";
import { addressRecords, joinLabels, type ZoneRecord } from "../zone/records.ts";
import type { LookupResult } from "../zone/zone.ts";
import { type DnsMessage, decodeDnsMessage, HEADER_BYTES } from "./decode-message.ts";

export interface ZoneAuthority {
  /** Lower case, without a trailing dot. Empty for the root. */
  readonly domain: string;
  /** Seconds. */
  readonly ttl: number;
  find(name: string): LookupResult;
  /** Looks up a name relative to the domain of VIPs. If omitted, the server is not authoritative for that domain. */
  readonly findVip?: (name: string) => LookupResult;
  /** The zone's SOA serial, which increases when the zone changes. */
  serial(): number;
  /** The server's own addresses. */
  addresses(): readonly string[];
  /** Whether the cluster state has been loaded. */
  isReady(): boolean;
  /** Whether a name that the zone lacks may exist. Resolvers try another server after SERVFAIL, but not after NXDOMAIN. */
  isOutdated?(): boolean;
  /** Whether queries for other domains are forwarded. */
  readonly forwards: boolean;
}

export type Reply =
  | { readonly kind: "answer"; readonly bytes: Buffer }
  /** The query is for another domain. */
  | { readonly kind: "forward" }
  /** The message is not a query and gets no response. */
  | { readonly kind: "none" };

const RCODE = { ok: 0, formatError: 1, serverFailure: 2, noName: 3, notImplemented: 4, refused: 5 } as const;
/** The upper bits of the extended RCODE BADVERS, which go in the OPT record. */
const BAD_VERSION = 1;

/** The SOA's primary server and mailbox, relative to the domain, as in Mesos-DNS. */
const SERVER = "ns1";
const MAILBOX = "root.ns1";
/** The SOA timers for secondary servers. Seconds. */
const SOA_TIMES = { refresh: 60, retry: 600, expire: 86_400 };

/** @param random returns numbers from 0 to 1. Answers are shuffled to spread the clients' load. */
export function respondToQuery(
  message: Buffer,
  transport: "udp" | "tcp",
  server: ZoneAuthority,
  random: () => number = Math.random,
): Reply {
  if (message.length < HEADER_BYTES || isResponse(message)) return { kind: "none" };
  const query = decodeDnsMessage(message);
  if (query === null) return { kind: "answer", bytes: errorResponse(message, RCODE.formatError) };
  if (query.opcode !== "QUERY")
    return { kind: "answer", bytes: errorResponse(message, RCODE.notImplemented) };
  const [question, ...others] = query.questions ?? [];
  if (question === undefined || others.length > 0)
    return { kind: "answer", bytes: errorResponse(message, RCODE.formatError) };
  const authority = authorityFor(question, server);
  const name = relativeName(question.name, authority.domain);
  // No name in the zone has such characters, and the question could not be echoed unchanged.
  if (name !== null && /[^!-~]|\.\./.test(question.name))
    return { kind: "answer", bytes: errorResponse(message, RCODE.noName) };
  const outcome = isKnownEdns(query)
    ? resolve(question, name, authority)
    : { rcode: RCODE.ok, answers: [], authorities: [], additionals: [] };
  if (outcome === "forward") return { kind: "forward" };
  const shuffled = { ...outcome, answers: shuffle(outcome.answers, random) };
  return {
    kind: "answer",
    bytes: encodeToFit(query, question, shuffled, sizeLimit(query, transport), authority),
  };
}

function authorityFor({ name }: Question, server: ZoneAuthority): ZoneAuthority {
  if (server.findVip === undefined || relativeName(name, VIP_DOMAIN) === null) return server;
  return { ...server, domain: VIP_DOMAIN, find: server.findVip };
}

/** Builds a header-only response with an error code. */
export function errorResponse(message: Buffer, rcode: number = RCODE.refused): Buffer {
  const response = Buffer.alloc(HEADER_BYTES);
  message.copy(response, 0, 0, 2);
  response.writeUInt16BE(0x8000 | (message.readUInt16BE(2) & 0x7900) | rcode, 2);
  return response;
}

export function serverFailureResponse(message: Buffer): Buffer {
  return errorResponse(message, RCODE.serverFailure);
}

function isResponse(message: Buffer): boolean {
  return (message.readUInt8(2) & 0x80) !== 0;
}

/** Returns the name relative to the domain: empty for the apex, null for another domain. */
function relativeName(queried: string, domain: string): string | null {
  const name = queried.toLowerCase().replace(/\.$/, "");
  if (name === domain) return "";
  if (domain === "") return name;
  return name.endsWith(`.${domain}`) ? name.slice(0, -domain.length - 1) : null;
}

interface Outcome {
  readonly rcode: number;
  readonly answers: readonly Answer[];
  readonly authorities: readonly Answer[];
  readonly additionals: readonly Answer[];
}

function resolve(question: Question, name: string | null, authority: ZoneAuthority): Outcome | "forward" {
  const none = { answers: [], authorities: [], additionals: [] };
  const isInternet = question.class === "IN" || question.class === "ANY";
  if (name === null && isInternet && authority.forwards) return "forward";
  if (name === null || !isInternet) return { ...none, rcode: RCODE.refused };
  if (!authority.isReady()) return { ...none, rcode: RCODE.serverFailure };
  const { records, exists } = name === "" ? { records: [], exists: true } : lookUp(name, authority);
  if (!exists && authority.isOutdated?.() === true) return { ...none, rcode: RCODE.serverFailure };
  const ownName = question.name;
  const apex = name === "" ? apexRecords(ownName, authority) : [];
  const all = [...apex, ...records.map((record) => answerOf(record, ownName, authority))];
  const answers = all.filter(({ type }) => matchesType(type, question.type));
  if (answers.length > 0)
    return { ...none, rcode: RCODE.ok, answers, additionals: targetAddresses(answers, records, authority) };
  return {
    ...none,
    rcode: exists ? RCODE.ok : RCODE.noName,
    authorities: [soaOf(authority.domain, authority)],
  };
}

function matchesType(type: string, queried: string): boolean {
  return queried === "ANY" || queried === type;
}

function lookUp(name: string, authority: ZoneAuthority): LookupResult {
  if (name !== SERVER) return authority.find(name);
  return { records: addressRecords(SERVER, authority.addresses()), exists: true };
}

function answerOf(record: ZoneRecord, name: string, { ttl, domain }: ZoneAuthority): Answer {
  if (record.type !== "SRV") return { type: record.type, name, ttl, data: record.address };
  const { target, port } = record;
  return {
    type: "SRV",
    name,
    ttl,
    data: { priority: 0, weight: 1, port, target: joinLabels(target, domain) },
  };
}

function apexRecords(name: string, authority: ZoneAuthority): readonly Answer[] {
  const { domain, ttl } = authority;
  return [soaOf(name, authority), { type: "NS", name, ttl, data: joinLabels(SERVER, domain) }];
}

function soaOf(name: string, authority: ZoneAuthority): Answer {
  const { domain, ttl } = authority;
  const data = {
    mname: joinLabels(SERVER, domain),
    rname: joinLabels(MAILBOX, domain),
    serial: authority.serial(),
    minimum: ttl,
    ...SOA_TIMES,
  };
  return { type: "SOA", name, ttl, data };
}

/** The addresses of the SRV targets, as additional records, which saves the client further queries. */
function targetAddresses(
  answers: readonly Answer[],
  records: readonly ZoneRecord[],
  authority: ZoneAuthority,
): readonly Answer[] {
  if (!answers.some(({ type }) => type === "SRV")) return [];
  const targets = new Set(records.flatMap((record) => (record.type === "SRV" ? [record.target] : [])));
  const found: Answer[] = [];
  for (const target of targets) {
    if (found.length >= ADDITIONAL_RECORDS_MAX) break;
    for (const record of authority.find(target).records)
      if (record.type !== "SRV")
        found.push(answerOf(record, joinLabels(target, authority.domain), authority));
  }
  return found;
}

function shuffle(answers: readonly Answer[], random: () => number): readonly Answer[] {
  const result = [...answers];
  for (let i = result.length - 1; i > 0; i--) {
    const other = Math.floor(random() * (i + 1));
    [result[i], result[other]] = [result[other] as Answer, result[i] as Answer];
  }
  return result;
}

function optOf({ additionals = [] }: DnsMessage): OptAnswer | undefined {
  return additionals.find((record) => record.type === "OPT");
}

/** True without EDNS too. Only version 0 exists. */
function isKnownEdns(query: DnsMessage): boolean {
  return (optOf(query)?.ednsVersion ?? 0) === 0;
}

function sizeLimit(query: DnsMessage, transport: "udp" | "tcp"): number {
  if (transport === "tcp") return TCP_MESSAGE_BYTES_MAX;
  const advertised = optOf(query)?.udpPayloadSize ?? UDP_ANSWER_BYTES_DEFAULT;
  return Math.min(Math.max(advertised, UDP_ANSWER_BYTES_DEFAULT), UDP_ANSWER_BYTES_MAX);
}

/** Fits the response into the size limit. Drops the additional records first, then answers, which sets the TC flag. */
function encodeToFit(
  query: DnsMessage,
  question: Question,
  outcome: Outcome,
  bytesMax: number,
  authority: ZoneAuthority,
): Buffer {
  const encoded = (answers: readonly Answer[], additionals: readonly Answer[], flags = 0): Buffer =>
    encode(packetOf(query, question, { ...outcome, answers, additionals }, authority, flags));
  const full = encoded(outcome.answers, outcome.additionals);
  if (full.length <= bytesMax) return full;
  const bare = encoded(outcome.answers, []);
  if (bare.length <= bytesMax) return bare;
  const empty = encoded([], [], TRUNCATED_RESPONSE).length;
  // Answers are about equally long, and sending slightly fewer than would fit is harmless.
  const each = Math.ceil((bare.length - empty) / outcome.answers.length);
  for (let count = Math.floor((bytesMax - empty) / each); count > 0; count--) {
    const truncated = encoded(outcome.answers.slice(0, count), [], TRUNCATED_RESPONSE);
    if (truncated.length <= bytesMax) return truncated;
  }
  return encoded([], [], TRUNCATED_RESPONSE);
}

function packetOf(
  query: DnsMessage,
  question: Question,
  { rcode, answers, authorities, additionals }: Outcome,
  { forwards }: ZoneAuthority,
  flags: number,
): Packet {
  const isFailure = rcode === RCODE.refused || rcode === RCODE.serverFailure;
  const opt = optOf(query);
  const responseOpt: OptAnswer = {
    type: "OPT",
    name: ".",
    udpPayloadSize: UDP_ANSWER_BYTES_MAX,
    extendedRcode: isKnownEdns(query) ? 0 : BAD_VERSION,
    ednsVersion: 0,
    flags: 0,
    flag_do: false,
    options: [],
  };
  return {
    type: "response",
    id: query.id ?? 0,
    flags:
      flags |
      rcode |
      ((query.flags ?? 0) & RECURSION_DESIRED) |
      (isFailure ? 0 : AUTHORITATIVE_ANSWER) |
      (forwards ? RECURSION_AVAILABLE : 0),
    questions: [question],
    answers: [...answers],
    authorities: [...authorities],
    additionals: opt === undefined ? [...additionals] : [...additionals, responseOpt],
  };
}
